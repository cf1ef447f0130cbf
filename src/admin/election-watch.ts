import { BrokerAdmin, type BrokerInfo } from "../../gen/danube_admin/danube_admin_pb.ts";
import { isDanubeError } from "../errors.ts";
import { singleFlight } from "../lib/single-flight.ts";
import { now } from "../lib/time.ts";
import { adminAddressOf } from "./admin-address.ts";
import { isLeader, listRegisteredBrokers } from "./brokers.ts";
import { type AdminCalls, withSignal } from "./calls.ts";
import type { ElectionWatch } from "./election-watch-key.ts";

// On Danube 0.15.1, a new leader cannot reassign an unloaded topic until it has ranked the brokers, and it does not try
// again later. Any broker that stops or starts may cause an election.

/** See "Unloads after an election" in docs/recovery.md. */
const electionMs = 45_000;
const minPollIntervalMs = 1_000;

/** The outcome of a poll. */
interface ClusterView {
  readonly brokers: readonly BrokerInfo[];
  /** Differs between two views if a broker has stopped, started or become the leader in between. */
  readonly fingerprint: string;
  /** Whether every listed broker has responded. */
  readonly isComplete: boolean;
  /** Set while a broker that used to respond does not, or while the brokers cannot be listed. */
  readonly outage: string | undefined;
}

export function createElectionWatch(calls: AdminCalls): ElectionWatch {
  const sharePoll = singleFlight<"poll", ClusterView>();
  /**
   * The listed brokers that have ever responded. Any other may just have no route from here. If it has stopped instead,
   * its registration expires within `electionMs`, which changes the view.
   */
  let reachedIds = new Set<string>();
  let fingerprint: string | undefined;
  let polledAt = Number.NEGATIVE_INFINITY;
  let watchedSince = 0;
  let changedAt = Number.NEGATIVE_INFINITY;

  async function queryView(signal: AbortSignal): Promise<ClusterView> {
    const brokers = await listRegisteredBrokers(withSignal(calls, signal));
    const states = await Promise.all(
      brokers.map(async (broker) => {
        const isUp = await calls.isReachable(broker, signal);
        return { broker, id: broker.brokerId, isUp, hasStopped: !isUp && reachedIds.has(broker.brokerId) };
      }),
    );
    reachedIds = new Set(states.filter(({ isUp, hasStopped }) => isUp || hasStopped).map(({ id }) => id));
    const stopped = states.find(({ hasStopped }) => hasStopped);
    // Without the stopped brokers, so that the expiry of a registration does not count as another stop.
    const members = states.filter(({ hasStopped }) => !hasStopped).map(({ id, isUp }) => `${id} ${isUp}`);
    return {
      brokers,
      fingerprint: JSON.stringify([leaderIdOf(brokers), members.sort()]),
      isComplete: states.every(({ isUp }) => isUp),
      outage: stopped && `broker ${stopped.id} does not respond at ${adminAddressOf(stopped.broker)}`,
    };
  }

  async function update(signal: AbortSignal): Promise<ClusterView> {
    // After a long pause, the earlier polls say nothing about the recent past.
    const isFirst = now() - polledAt > electionMs;
    const view = await queryView(signal).catch(toOutageView);
    signal.throwIfAborted();
    polledAt = now();
    if (isFirst) {
      watchedSince = now();
    }
    if (isFirst ? !view.isComplete : view.fingerprint !== fingerprint) {
      changedAt = now();
    }
    fingerprint = view.fingerprint;
    return view;
  }

  /** Whether the leader shows that it can reassign a topic. The query needs `ManageCluster`, so it is optional. */
  async function hasRanking(brokers: readonly BrokerInfo[], signal: AbortSignal): Promise<boolean> {
    const leader = brokers.find(isLeader);
    if (!leader) {
      return false;
    }
    try {
      const url = await calls.resolveUrl(adminAddressOf(leader));
      const ranking = await calls.call(BrokerAdmin.method.getClusterBalance, {}, "the cluster", url, signal);
      const rankedIds = ranking.brokers.map(({ brokerId }) => String(brokerId));
      return brokers.every(({ brokerId }) => rankedIds.includes(brokerId));
    } catch {
      return false;
    }
  }

  return {
    async poll(signal) {
      if (now() - polledAt >= minPollIntervalMs) {
        await sharePoll("poll", update, signal);
      }
    },
    async findUnloadRisk(signal) {
      const { brokers, outage } = await sharePoll("poll", update, signal);
      if (outage) {
        return outage;
      }
      const recentChange = `a broker may have stopped or started within the last ${electionMs / 1000} s`;
      if (now() - changedAt < electionMs) {
        return recentChange;
      }
      // An election may have preceded the first poll. A single broker rejects the unload anyway.
      const isNewWatch = now() - watchedSince < electionMs;
      if (isNewWatch && brokers.length > 1 && !(await hasRanking(brokers, signal))) {
        return recentChange;
      }
      // The poll may have waited for an unreachable broker, which leaves enough time for an election.
      const latest = await listRegisteredBrokers(withSignal(calls, signal));
      return leaderIdOf(latest) === leaderIdOf(brokers) ? undefined : recentChange;
    },
  };
}

function leaderIdOf(brokers: readonly BrokerInfo[]): string | undefined {
  return brokers.find(isLeader)?.brokerId;
}

/** Treats a transient failure to list the brokers as a change, because the queried broker may have stopped. */
function toOutageView(error: unknown): ClusterView {
  if (!isDanubeError(error) || !error.retryable) {
    throw error;
  }
  return { brokers: [], fingerprint: "", isComplete: false, outage: error.message };
}
