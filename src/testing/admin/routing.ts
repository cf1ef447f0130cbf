// Which broker answers an admin request.
import { Code, ConnectError } from "@connectrpc/connect";
import type { ClusterMetadata } from "../state/metadata.ts";
import type { AdminCluster, AdminServiceOptions } from "./cluster.ts";

/** Throws a redirect if another broker owns the topic. While it has no owner, every broker answers. */
export function checkOwner(options: AdminServiceOptions, topic: string): void {
  const owner = options.clusterContext.metadata.findBroker(topic);
  if (owner !== undefined && owner !== options.broker.index) {
    throw redirectError(options, `topic ${topic}`, owner);
  }
}

/** Throws a redirect if another broker is the leader. `subject` describes the request. */
export function checkLeader(options: AdminServiceOptions, subject: string): void {
  const leader = options.cluster.leader();
  if (leader === undefined) {
    const message = `${subject} needs the cluster leader, and none is confirmed right now. Try again.`;
    throw new ConnectError(message, Code.Unavailable);
  }
  if (leader !== options.broker.index) {
    throw redirectError(options, subject, leader);
  }
}

/** Throws unless the topic has a log of its own, which this broker may read. */
export function checkReadable(options: AdminServiceOptions, topic: string): void {
  const { metadata } = options.clusterContext;
  checkExists(metadata, topic);
  if (!metadata.topics.has(topic)) {
    const message = `${topic} is a partitioned topic: read one of its partitions, for example ${topic}-part-0`;
    throw new ConnectError(message, Code.FailedPrecondition);
  }
  checkOwner(options, topic);
}

/** Throws unless `topic` is a topic, a partition or the base name of partitions. */
export function checkExists(metadata: ClusterMetadata, topic: string): void {
  if (metadata.partitionsOf(topic).length === 0) {
    throw new ConnectError(`topic ${topic} does not exist`, Code.NotFound);
  }
}

/** Returns a broker's listen address. The advertised host replaces only a wildcard. */
function redirectUrlOf(cluster: AdminCluster, brokerIndex: number): string | undefined {
  const broker = cluster.brokers().find(({ index }) => index === brokerIndex);
  if (!broker || !cluster.listensEverywhere) {
    return broker?.adminUrl;
  }
  const { protocol, port } = new URL(broker.adminUrl);
  return `${protocol}//${new URL(broker.url).hostname}:${port}`;
}

function redirectError({ cluster }: AdminServiceOptions, subject: string, brokerIndex: number): ConnectError {
  const url = redirectUrlOf(cluster, brokerIndex);
  const fact = `${subject} is served by broker ${brokerIndex}`;
  return url === undefined
    ? new ConnectError(`${fact}, which has no registered admin endpoint`, Code.FailedPrecondition)
    : new ConnectError(`${fact}: send the request to its admin endpoint ${url}`, Code.FailedPrecondition, {
        "x-danube-owner-admin-addr": url,
      });
}
