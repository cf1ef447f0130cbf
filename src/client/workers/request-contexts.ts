import { DanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";

/** State that belongs to one request or one Durable Object. */
export interface RequestContext<T> {
  readonly own: T;
  /** Whether the current request owns this context. */
  readonly isHere: () => boolean;
}

export interface RequestContextsOptions<T> {
  /** Captures the current request. The returned function reports whether it is called in that same request. */
  thisRequest(): () => boolean;
  make(): T;
}

/** A resource that belongs to a request. */
export interface RequestOwned {
  isBusy(): boolean;
  /** Returns the last time that the request was known to be running. */
  aliveAt(): number;
}

export interface RequestContexts<T> {
  /** Returns the context of the current request, creating it if needed. Checks the `likely` context first, if given. */
  here(likely?: RequestContext<T>): RequestContext<T>;
  /** Returns the context of the current request, if it has one. */
  find(likely?: RequestContext<T>): RequestContext<T> | undefined;
}

/**
 * Maximum number of idle contexts. Workers do not report when a request has ended, so the least recently used contexts
 * are evicted. A request that continues after its context was evicted gets a new context and has to reconnect.
 */
const maxIdle = 16;
/** If a busy context shows no activity for this long, its request is assumed to have ended and it can be evicted. */
const endedAfterMs = 60_000;
/** Maximum number of contexts. Each context holds a connection and messages, and a Worker has 128 MB of memory. */
const maxContexts = 2_048;

/** Keeps one instance of a resource for each active request. */
export function createRequestContexts<T extends RequestOwned>(options: RequestContextsOptions<T>): RequestContexts<T> {
  const { thisRequest, make } = options;
  /** Maps each context to the time of its last use, in least recently used order. */
  const contexts = new Map<RequestContext<T>, number>();

  function find(likely?: RequestContext<T>): RequestContext<T> | undefined {
    // Ignore an evicted context: its request may have a new context by now, with messages to flush.
    if (likely && contexts.has(likely) && likely.isHere()) {
      return likely;
    }
    return [...contexts.keys()].findLast(({ isHere }) => isHere());
  }

  /** Evicts up to two idle contexts whenever a context is created, so that the pool shrinks after a traffic peak. */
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
      const message = `too many concurrent requests: ${maxContexts} requests in this Worker have unsent messages or open subscriptions; try again later`;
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
