import process from "node:process";

/** Lets a command shut down gracefully on the first SIGINT or SIGTERM. A second signal exits immediately. */
export interface Interrupt extends Disposable {
  readonly signal: AbortSignal;
}

/** The exit code of a command that was interrupted. */
export const interruptedExitCode = 130;

/** With `includesHangup`, closing the terminal also starts the shutdown. */
export function watchInterrupt({ includesHangup = false }: { includesHangup?: boolean } = {}): Interrupt {
  const controller = new AbortController();
  const onSignal = () => {
    if (controller.signal.aborted) {
      process.exit(interruptedExitCode);
    }
    controller.abort();
  };
  const onHangup = () => controller.abort();
  process.on("SIGINT", onSignal);
  process.on("SIGTERM", onSignal);
  // A listener would override nohup, which leaves neither output on a terminal.
  if (includesHangup && (process.stdout.isTTY || process.stderr.isTTY)) {
    // Both the shell and the kernel send this signal, so a second one must not cut the shutdown short.
    process.on("SIGHUP", onHangup);
  }
  return {
    signal: controller.signal,
    [Symbol.dispose]() {
      process.off("SIGINT", onSignal);
      process.off("SIGTERM", onSignal);
      process.off("SIGHUP", onHangup);
    },
  };
}
