import { Code } from "@connectrpc/connect";
import { TopicLookupResponse_LookupType as LookupType } from "../../../gen/danube/danube_api_pb.ts";
import type { BrokerClient } from "../../../src/cluster/connections/broker-client.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { brokerClient } from "../../support/scripted-brokers.ts";

/** A TopicLookup response. */
export interface FoundTopic {
  responseType: LookupType;
  connectUrl: string;
  brokerUrl: string;
  proxy: boolean;
}

export interface FakeBroker {
  lookup(topic: string): FoundTopic | Promise<FoundTopic>;
}

export interface FakeBrokers {
  readonly client: BrokerClient;
  /** Keyed by URL, or by broker URL behind a proxy. All others are unreachable. May be modified at any time. */
  readonly brokers: Record<string, FakeBroker>;
  /** The lookups made, as "URL topic" or "name topic". */
  readonly lookups: string[];
}

export function connectTo(connectUrl: string, options: Partial<FoundTopic> = {}): FoundTopic {
  return { responseType: LookupType.Connect, connectUrl, brokerUrl: connectUrl, proxy: false, ...options };
}

export function redirectTo(connectUrl: string, options: Partial<FoundTopic> = {}): FoundTopic {
  return { responseType: LookupType.Redirect, connectUrl, brokerUrl: connectUrl, proxy: false, ...options };
}

export function notFound(): never {
  throw new CallFailure("status", "Unable to find the requested topic", { status: Code.NotFound });
}

/** Creates a client for fake brokers that serve only lookups. */
export function fakeBrokers(brokers: Record<string, FakeBroker>): FakeBrokers {
  const lookups: string[] = [];
  const client = brokerClient(({ url, request, header }) => {
    const { topic } = request as { topic: string };
    const name = header.get("x-danube-broker-url") ?? url;
    lookups.push(`${name} ${topic}`);
    const broker = brokers[name];
    if (!broker && name !== url) {
      throw new CallFailure("status", "upstream connect error", { status: Code.Unavailable });
    }
    if (!broker) {
      throw new CallFailure("unreachable", `cannot connect to ${url}: connect ECONNREFUSED`);
    }
    return broker.lookup(topic);
  });
  return { client, brokers, lookups };
}
