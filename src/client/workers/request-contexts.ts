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
  /** Nothing is under way in it. */
  isIdle(own: T): boolean;
}

export interface RequestContexts<T> {
  /** That of this request, made if it has to be. `likely`: the one that it was before. */
  here(likely?: RequestContext<T>): RequestContext<T>;
  /** That of this request, if there is one. */
  find(likely?: RequestContext<T>): RequestContext<T> | undefined;
}

/**
 * Workers do not tell when a request has ended, so that those which have done nothing for the longest time are let go. A request that goes on
 * all the same is only found anew: that costs it a connection.
 */
const maxIdle = 16;
/** With messages under way; of these, too, some have ended, because their clients are gone. */
const maxBusy = 256;

/** Keeps one of something for each request that is being served. */
export function createRequestContexts<T>(options: RequestContextsOptions<T>): RequestContexts<T> {
  const { thisRequest, make, isIdle } = options;
  // The one that was used last comes first.
  let contexts: RequestContext<T>[] = [];

  function find(likely?: RequestContext<T>): RequestContext<T> | undefined {
    return likely?.isHere() ? likely : contexts.find(({ isHere }) => isHere());
  }

  return {
    find,
    here(likely) {
      const context = find(likely) ?? { isHere: thisRequest(), own: make() };
      if (contexts[0] !== context) {
        contexts = contexts.filter((other) => other !== context);
        if (contexts.length >= maxIdle) {
          const surplus = contexts.findLast(({ own }) => isIdle(own)) ?? contexts[maxBusy - 1];
          contexts = contexts.filter((other) => other !== surplus);
        }
        contexts.unshift(context);
      }
      return context;
    },
  };
}
