import process from "node:process";

/** Lets a command shut down gracefully on the first SIGINT or SIGTERM. A second signal exits immediately. */
export interface Interrupt extends Disposable {
  readonly signal: AbortSignal;
}

/** The exit code of a command that was interrupted. */
export const interrupted = 130;

export function onInterrupt(): Interrupt {
  const first = new AbortController();
  const hear = () => {
    if (first.signal.aborted) {
      process.exit(interrupted);
    }
    first.abort();
  };
  process.on("SIGINT", hear);
  process.on("SIGTERM", hear);
  return {
    signal: first.signal,
    [Symbol.dispose]() {
      process.off("SIGINT", hear);
      process.off("SIGTERM", hear);
    },
  };
}
