import { createContext, runInContext } from "node:vm";

const realm = createContext({});

/** Evaluates an expression in a separate realm with its own built-in classes, as in Jest, jsdom and iframes. */
export function foreign<T>(expression: string): T {
  return runInContext(`(${expression})`, realm) as T;
}

/** Creates a signal like that of the abort-controller polyfill: a custom event target without a `reason`. */
export function polyfilledSignal(): { signal: AbortSignal; abort(): void } {
  const listeners = new Set<EventListenerOrEventListenerObject>();
  const signal = {
    aborted: false,
    addEventListener: (_: string, listener: EventListenerOrEventListenerObject) => listeners.add(listener),
    removeEventListener: (_: string, listener: EventListenerOrEventListenerObject) => listeners.delete(listener),
  };
  return {
    signal: signal as unknown as AbortSignal,
    abort() {
      signal.aborted = true;
      for (const listener of listeners) {
        typeof listener === "function" ? listener(new Event("abort")) : listener.handleEvent(new Event("abort"));
      }
    },
  };
}
