/**
 * An `AbortController` for one call, which creates its signal on first use. Creating and aborting a signal is a large
 * part of a call's cost, and most interceptors never read it.
 */
export class CallController {
  readonly #callbacks: (() => void)[] = [];
  #controller: AbortController | undefined;
  #isAborted = false;
  #reason: unknown;

  get isAborted(): boolean {
    return this.#isAborted;
  }

  get signal(): AbortSignal {
    if (!this.#controller) {
      this.#controller = new AbortController();
      if (this.#isAborted) {
        this.#controller.abort(this.#reason);
      }
    }
    return this.#controller.signal;
  }

  /** Runs `callback` when the call aborts, or immediately if it has already aborted. */
  onAbort(callback: () => void): void {
    if (this.#isAborted) {
      callback();
    } else {
      this.#callbacks.push(callback);
    }
  }

  abort(reason?: unknown): void {
    if (this.#isAborted) {
      return;
    }
    this.#isAborted = true;
    this.#reason = reason;
    this.#controller?.abort(reason);
    for (const callback of this.#callbacks) {
      callback();
    }
  }
}
