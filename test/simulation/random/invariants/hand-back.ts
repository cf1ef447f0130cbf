import { isAcknowledged } from "../history.ts";
import { type Analysis, type ServiceHistory, seconds, type Violation } from "./analysis.ts";

/** Enough to hand back a large window in halves, and shorter than the jobs behind which messages would otherwise wait. */
const maxWaitMs = 20_000;

/** The services whose replicas may hand messages back, and have no other reason to give one up. */
function undisturbedServices({ scenario, services, isHealthy }: Analysis): ServiceHistory[] {
  const isUndisturbed = isHealthy && scenario.topic.dispatch === "reliable" && scenario.events.length === 0;
  return isUndisturbed ? services.filter(({ spec }) => spec.type === "shared" && spec.replicas > 1) : [];
}

/** Those in which one job occupies one replica, so that every other replica is free. */
function servicesWithOneLongJob(analysis: Analysis): ServiceHistory[] {
  const { publishers, requester } = analysis.scenario;
  const isOnlyLoad = publishers.length === 1 && publishers[0]?.resendAfterS === null && !requester?.replyMs;
  return undisturbedServices(analysis).filter(({ spec }) => {
    // A replica with free slots keeps the messages that wait for their key.
    const waitsForKey = spec.reader === "run" && spec.order === "key" && spec.concurrency > 1 && publishers[0]?.keys;
    const hasOneLongJob = spec.slowJobs === 1 && spec.slowJobMs > maxWaitMs && spec.failures === "none";
    return isOnlyLoad && hasOneLongJob && !waitsForKey && spec.link === "lan";
  });
}

export const hasUndisturbedReplicas = (analysis: Analysis): boolean => undisturbedServices(analysis).length > 0;
export const hasOneLongJob = (analysis: Analysis): boolean => servicesWithOneLongJob(analysis).length > 0;

/** Only messages that have not been started move to another replica. */
export function* startedMessagesStay(analysis: Analysis): Iterable<Violation> {
  for (const { subscription, attemptsById } of undisturbedServices(analysis)) {
    for (const [id, attempts] of attemptsById) {
      const moved = attempts.find(({ process }) => process !== attempts[0]?.process);
      if (moved && analysis.storedById.get(id)?.length === 1) {
        const message = `${moved.process.name} started ${id} at ${seconds(moved.startedAt)}, after another replica`;
        yield { kind: "started message moved", subscription, id, message };
      }
    }
  }
}

/** No message waits for the end of a long job while another replica is free. */
export function* workGoesToFreeReplicas(analysis: Analysis): Iterable<Violation> {
  for (const { subscription, attemptsById } of servicesWithOneLongJob(analysis)) {
    for (const send of analysis.history.sends.filter(isAcknowledged)) {
      const [first] = attemptsById.get(send.id) ?? [];
      const waitMs = first ? first.startedAt - (send.settledAt as number) : 0;
      if (waitMs > maxWaitMs) {
        const message = `${send.id} waited ${seconds(waitMs)} for ${first?.process.name}`;
        yield { kind: "free replica unused", subscription, send, message };
      }
    }
  }
}
