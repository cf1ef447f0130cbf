import { DanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";

/** What is kept for one request, or for one Durable Object. */
export interface RequestContext<T> {
  readonly own: T;
  /** Whether this is its request. */
  readonly isHere: () => boolean;
}

export interface RequestContextsOptions<T> {
  /** Gives a function that tells whether it is called in the request that this is called in. */
  thisRequest(): () => boolean;
  make(): T;
}

/** What a request owns. */
export interface RequestOwned {
  isBusy(): boolean;
  /** When its request last showed that it has not ended. */
  aliveAt(): number;
}

export interface RequestContexts<T> {
  /** That of this request, made if it has to be. `likely`: the one that it was before. */
  here(likely?: RequestContext<T>): RequestContext<T>;
  /** That of this request, if there is one. */
  find(likely?: RequestContext<T>): RequestContext<T> | undefined;
}

/**
 * Workers do not tell when a request has ended, so the least recently used idle contexts are evicted. A request that
 * continues gets a new one, which costs it a connection.
 */
const maxIdle = 16;
/** A busy context is evicted only when its timers have not fired for this long: its request has ended. */
const endedAfterMs = 60_000;
/** Each has a connection and messages, and a Worker has 128 MB. */
const maxContexts = 2_048;

/** Keeps one of something for each request that is being served. */
export function createRequestContexts<T extends RequestOwned>(options: RequestContextsOptions<T>): RequestContexts<T> {
  const { thisRequest, make } = options;
  /** When each was last used, the least recent first. */
  const contexts = new Map<RequestContext<T>, number>();

  function find(likely?: RequestContext<T>): RequestContext<T> | undefined {
    // The request of an evicted context may have another one by now, with messages to flush.
    if (likely && contexts.has(likely) && likely.isHere()) {
      return likely;
    }
    return [...contexts.keys()].findLast(({ isHere }) => isHere());
  }

  /** Evicts two for each new one, so that their number falls again after a peak. */
  function evictIdle(): void {
    const target = Math.max(maxIdle - 1, contexts.size - 2);
    for (const [context, usedAt] of contexts) {
      if (contexts.size <= target) {
        return;
      }
      if (now() - Math.max(usedAt, context.own.aliveAt()) >= endedAfterMs || !context.own.isBusy()) {
        contexts.delete(context);
      }
    }
  }

  function create(): RequestContext<T> {
    evictIdle();
    if (contexts.size >= maxContexts) {
      const message = `${maxContexts} requests of this Worker have unsent messages or open subscriptions; try again later`;
      throw new DanubeError("QUEUE_FULL", message, { outcome: "not-sent" });
    }
    return { isHere: thisRequest(), own: make() };
  }

  return {
    find,
    here(likely) {
      const context = find(likely) ?? create();
      contexts.delete(context);
      contexts.set(context, now());
      return context;
    },
  };
}
