import process from "node:process";

/** Lets a command shut down gracefully on the first SIGINT or SIGTERM. A second signal exits immediately. */
export interface Interrupt extends Disposable {
  readonly signal: AbortSignal;
}

/** The exit code of a command that was interrupted. */
export const interruptedExitCode = 130;

export function watchInterrupt(): Interrupt {
  const controller = new AbortController();
  const onSignal = () => {
    if (controller.signal.aborted) {
      process.exit(interruptedExitCode);
    }
    controller.abort();
  };
  process.on("SIGINT", onSignal);
  process.on("SIGTERM", onSignal);
  return {
    signal: controller.signal,
    [Symbol.dispose]() {
      process.off("SIGINT", onSignal);
      process.off("SIGTERM", onSignal);
    },
  };
}
