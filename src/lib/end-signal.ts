/**
 * A lazily allocated abort signal. An `AbortSignal` costs 0.5 KiB, and thousands of instances may be idle for hours, so
 * the signal exists only while a caller uses it.
 */
export class EndSignal {
  #isOver = false;
  #controller: AbortController | undefined;
  #users = 0;

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Runs `work` with a signal that `end()` aborts. The signal is valid only until `work` settles. */
  async during<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.#controller ??= new AbortController();
    if (this.#isOver) {
      this.#controller.abort();
    }
    this.#users++;
    try {
      return await work(this.#controller.signal);
    } finally {
      if (--this.#users === 0) {
        this.#controller = undefined;
      }
    }
  }

  end(): void {
    this.#isOver = true;
    this.#controller?.abort();
  }
}
