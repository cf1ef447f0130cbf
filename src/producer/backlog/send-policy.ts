// Decides how many messages a producer may send to one partition before it reads the broker's metrics again.

import { BacklogEstimate, brokerLimit, gaugeDelayMs, mayBeFilter } from "../../backlog/estimate.ts";
import type { SubscriptionSample } from "../../backlog/metrics-page.ts";
import { type GateState, type Grant, idleGrant } from "./grant.ts";
import type { Reading } from "./metrics-source.ts";
import { SubscriptionRoster } from "./subscription-roster.ts";

/** The backlog at which sends wait. The other half is for producers that this one cannot see yet, or that do not wait. */
export const pauseAt: number = brokerLimit / 2;
/** The credit after a first reading. It then doubles, so that producers that start together notice each other. */
const initialCredit = 16;
/** Number of producers that may take the same room at once, before any of them sees the others' messages. */
const maxRivals = 4;
/** How long a subscription may receive nothing. The first is below the 20 s at which a stall is reported. */
const patienceMs = { expected: 18_000, unknown: 2_000 };
/** The ceiling for a producer so fast that readings would take over a twentieth of its time, while consumers keep up. */
const fastCeiling = brokerLimit - initialCredit;
const fastReadingRatio = 20;
/** A larger page stalls the broker for so long that regular readings would slow down every sender. */
const largePageBytes = 1024 * 1024;
const largePageIdleMs = 20_000;
/** While there is nothing to wait for, readings take about 3 % of a broker's thread, and are at least this far apart. */
const idleBytesPerMs = 1_000;
const minIdleMs = 250;
/** While a subscription is behind, readings take at most a fifth. */
const pollPauseRatio = 4;

export interface SendPolicyOptions {
  /** The producer's `subscriptions`. */
  readonly listed: readonly string[];
  /** Whether the producer belongs to a command that would rather stop needlessly than lose a message. */
  readonly isBulk: boolean;
  /** Called when sends stop waiting for a subscription. */
  onGiveUp(subscription: string, backlog: number, reason: string): void;
}

interface Watched {
  readonly name: string;
  readonly estimate: BacklogEstimate;
  /** The backlog up to which messages are sent. */
  ceiling: number;
  /** Whether the backlog is so close to the ceiling that sends proceed at the pace of its consumers. */
  isLimiting: boolean;
  /** Set from when sends stop waiting for the subscription until it has caught up. */
  isIgnored: boolean;
  /** Number of deliveries without a gap while it has limited a caller of `ready()`. A large number shows an import. */
  importRun: number;
}

export class SendPolicy {
  readonly #options: SendPolicyOptions;
  readonly #roster = new SubscriptionRoster();
  #subscriptions = new Map<string, Watched>();
  #previous: { readonly published: number; readonly time: number } | undefined;
  #maxCredit = initialCredit;

  constructor(options: SendPolicyOptions) {
    this.#options = options;
  }

  get subscriptions(): Iterable<Readonly<Watched>> {
    return this.#subscriptions.values();
  }

  /** @param unseen Number of sends that the reading may lack. */
  decide({ sample, page, isTrusted }: Reading, state: GateState, unseen: number): Grant {
    const published = sample.published - (this.#previous?.published ?? sample.published);
    const intervalMs = page.receivedAt - (this.#previous?.time ?? Number.NEGATIVE_INFINITY);
    this.#previous = { published: sample.published, time: page.receivedAt };
    this.#update(this.#roster.update(sample), page.receivedAt, state);
    const isSteady = this.#maxCredit >= pauseAt && this.#active().every(({ estimate }) => keepsUp(estimate));
    const isFast = isSteady && intervalMs < fastReadingRatio * page.tookMs;
    for (const watched of isFast ? this.#active() : []) {
      watched.ceiling = Math.max(watched.ceiling, fastCeiling);
    }
    const rooms = [...this.#subscriptions.values()].flatMap((watched) =>
      isTrusted ? (this.#roomOf(watched, page.receivedAt, state, unseen) ?? []) : cautiousCredit(watched.estimate.size),
    );
    if (rooms.length === 0) {
      this.#maxCredit = initialCredit;
    }
    if (page.text.length > largePageBytes && !state.isPaced() && (isSteady || rooms.length === 0)) {
      return idleGrant(largePageIdleMs);
    }
    if (rooms.length === 0) {
      return idleGrant(Math.max(minIdleMs, page.text.length / idleBytesPerMs));
    }
    const room = Math.min(isFast ? fastCeiling : pauseAt, ...rooms);
    // Every producer takes the share of the room that it had of the latest messages.
    const share = Math.max(room * Math.min(1, state.sent / Math.max(1, published)), Math.min(initialCredit, room));
    const credit = Math.ceil(Math.min(this.#maxCredit, share));
    this.#maxCredit = Math.max(2 * initialCredit, 2 * credit, isSteady ? pauseAt : 0);
    const isBehind = this.#active().some(({ isLimiting }) => isLimiting);
    return { credit, pollMs: isBehind ? pollPauseRatio * page.tookMs : undefined };
  }

  giveUp(reason: string, released: number): void {
    for (const watched of this.#subscriptions.values()) {
      if (watched.importRun >= pauseAt && watched.estimate.size + released <= brokerLimit) {
        // Leaving room for live traffic is not worth a failed import.
        allowWholeLimit(watched);
      } else if (watched.isLimiting) {
        this.#ignore(watched, reason);
      }
    }
  }

  #update(samples: Iterable<[string, SubscriptionSample]>, time: number, state: GateState): void {
    const { sent } = state;
    const previous = this.#subscriptions;
    this.#subscriptions = new Map();
    for (const [name, sample] of samples) {
      if (!isOnlooker(name)) {
        const watched = previous.get(name);
        // In a young topic, the earlier messages are probably those of the run that the command is resuming.
        const isResuming = this.#options.isBulk && sample.published - sent <= brokerLimit;
        const recentSends = isResuming ? sample.published : Math.min(sent, pauseAt / 2);
        const next = watched ? follow(watched, sample, time, state.isPaced()) : watch(name, sample, time, recentSends);
        this.#subscriptions.set(name, next);
      }
    }
  }

  /** Returns `undefined` if the subscription is ignored. */
  #roomOf(watched: Watched, time: number, state: GateState, unseen: number): number | undefined {
    const { name, estimate } = watched;
    // Another producer may have started a moment earlier. The gauge soon shows that.
    const size = estimate.size + (keepsUp(estimate) ? 0 : Math.min(estimate.unknown, pauseAt - 2 * initialCredit));
    const isGrowing = size + unseen >= pauseAt / 2;
    const isRelayBehind = isGrowing && state.isRelayBehind();
    const ceiling = isRelayBehind || (isGrowing && state.isUrgent()) ? brokerLimit : watched.ceiling;
    const room = Math.floor(ceiling - size - unseen);
    watched.isLimiting = !watched.isIgnored && room < initialCredit && size >= pauseAt / 2 && estimate.isCertain;
    const isBlocking = watched.isLimiting && room <= 0;
    const idleLimitMs =
      estimate.hasReceived || this.#options.listed.includes(name) ? patienceMs.expected : patienceMs.unknown;
    if (isBlocking && time - estimate.progressedAt > idleLimitMs) {
      const caveat = mayBeFilter(estimate.latest) ? " (a key filter that rarely matches looks the same)" : "";
      this.#ignore(watched, `it has received nothing for ${idleLimitMs / 1_000} s${caveat}`);
    } else if (isBlocking && isRelayBehind && estimate.size >= brokerLimit) {
      this.#ignore(watched, "the messages that this process consumes are piling up");
    }
    if (watched.isIgnored) {
      return undefined;
    }
    if (room <= 0) {
      return isBlocking ? 0 : cautiousCredit(estimate.size + unseen);
    }
    return keepsUp(estimate) ? room : Math.min(room, (brokerLimit - estimate.size - unseen) / maxRivals);
  }

  #ignore(watched: Watched, reason: string): void {
    watched.isLimiting = false;
    watched.isIgnored = true;
    this.#options.onGiveUp(watched.name, watched.estimate.size, reason);
  }

  #active(): Watched[] {
    return [...this.#subscriptions.values()].filter(({ isIgnored }) => !isIgnored);
  }
}

function keepsUp({ hasReceived, size }: BacklogEstimate): boolean {
  return hasReceived && size < initialCredit;
}

/** The credit for a backlog that may not exist. The next reading shows whether these messages are delivered. */
function cautiousCredit(size: number): number {
  return Math.max(1, Math.min(initialCredit, brokerLimit - size));
}

function watch(name: string, sample: SubscriptionSample, time: number, recentSends: number): Watched {
  const estimate = new BacklogEstimate(sample, time, recentSends);
  const ceiling = sample.delivered === 0 ? brokerLimit : Math.max(pauseAt, estimate.size);
  return { name, estimate, ceiling, isLimiting: false, isIgnored: false, importRun: 0 };
}

function follow(watched: Watched, sample: SubscriptionSample, time: number, isPaced: boolean): Watched {
  const { estimate } = watched;
  const delivered = sample.delivered - estimate.latest.delivered;
  const keepsPace = delivered > 0 && delivered === sample.published - estimate.latest.published;
  estimate.update(sample, time);
  // Only its pace shows that a subscription has caught up, if the counters include a backlog that does not exist. That
  // happens after a loss, and on a small scale because the counters of a page are from slightly different times.
  const isDoubtful = delivered >= initialCredit && (estimate.size < pauseAt / 2 || !estimate.isComplete);
  if (keepsPace && !estimate.isConfirmed && (watched.isIgnored || isDoubtful)) {
    estimate.reset();
  }
  watched.isIgnored &&= estimate.size >= pauseAt / 2;
  watched.importRun = isPaced && watched.isLimiting ? watched.importRun + Math.max(0, delivered) : 0;
  const idleMs = time - estimate.progressedAt;
  if (!estimate.isComplete || idleMs <= gaugeDelayMs) {
    // One message is sent for every two that are delivered, so that no send has to wait for the whole excess.
    watched.ceiling = Math.max(pauseAt, watched.ceiling - Math.max(0, delivered) / 2);
  } else if (watched.importRun >= pauseAt && idleMs <= patienceMs.expected) {
    // The consumer may be restarting. An import would take the room that live traffic needs until then.
    watched.ceiling = Math.min(brokerLimit, Math.max(watched.ceiling, estimate.size));
  } else {
    // For a subscription without a running consumer, such as that of a nightly job.
    allowWholeLimit(watched);
  }
  return watched;
}

function allowWholeLimit(watched: Watched): void {
  watched.ceiling = brokerLimit;
  watched.importRun = 0;
}

/** The temporary subscriptions of `danube-js consume` and of automatic repair only watch the topic. */
function isOnlooker(name: string): boolean {
  return name.startsWith("danube-consume-");
}
