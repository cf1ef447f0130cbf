// Knows in which handlers and loops a function is called, so that `close()` does not wait for its own caller. Node (from 20.16 on), Deno, Bun and
// Workers can tell; browsers cannot.

import { runtimeVersion } from "../lib/runtime-version.ts";

/** Bun 1.3.14 crashes after `AsyncLocalStorage.enterWith` in a top-level `for await` loop. */
export const canEnterContexts: boolean = !(runtimeVersion.Bun?.startsWith("1.3.14") ?? false);

/** A call of a handler, or a loop, with the messages that it has. */
export interface Caller {
  messages: readonly object[];
}

/** The part of `node:async_hooks` that is used: a typed import would make this file need Node's types. */
interface AsyncHooks {
  AsyncResource: new (type: string) => { runInAsyncScope<T>(inside: () => T): T };
  AsyncLocalStorage: new () => {
    run<T>(callers: readonly Caller[], inside: () => T): T;
    enterWith(callers: readonly Caller[]): void;
    getStore(): readonly Caller[] | undefined;
  };
}

type Runtime = { getBuiltinModule?(name: string): AsyncHooks | undefined; nextTick?(work: () => void): void };

const found = (globalThis as { process?: Runtime & { versions?: { node?: string } } }).process;
// Edge runtimes have a `process` whose functions throw.
const runtime = found?.versions?.node ? found : undefined;
const hooks = runtime?.getBuiltinModule?.("node:async_hooks");
const storage = hooks && new hooks.AsyncLocalStorage();
const callers = () => storage?.getStore() ?? [];
/** A handler may read another subscription. Loops that have no message are over. */
const and = (caller: Caller) => [...callers().filter(({ messages }) => messages.length > 0), caller];

/** Calls a handler in an asynchronous context of its own: the next one finds nothing of what it enters there. */
export function callAs<T>(caller: Caller, handler: () => T): T {
  return hooks && storage
    ? new hooks.AsyncResource("danube").runInAsyncScope(() => storage.run(and(caller), handler))
    : handler();
}

/** The function with the loop reads `value`, and goes on as the loop's. Another one may have called next(). A class costs a tenth of a literal. */
export class LoopResult<V> implements IteratorYieldResult<V> {
  readonly done = false;
  readonly #loop: Caller;
  readonly #value: V;

  constructor(loop: Caller, value: V) {
    this.#loop = loop;
    this.#value = value;
  }

  get value(): V {
    if (storage && canEnterContexts && !callers().includes(this.#loop)) {
      try {
        storage.enterWith(and(this.#loop));
      } catch {
        // Workers do not have it.
      }
    }
    return this.#value;
  }
}

/**
 * The messages whose handlers may be waiting for the function that calls this. The callback of a timer or an event is no such function, though it has
 * the context of the handler that set it: after a callback, ticks come before microtasks; in a handler, which runs as a microtask, they come later.
 */
export function messagesOfCaller(): Promise<readonly object[]> {
  const messages = callers().flatMap((caller) => caller.messages);
  return new Promise((resolve) => {
    void Promise.resolve(messages).then(resolve);
    runtime?.nextTick?.(() => resolve([]));
  });
}
