/** The largest buffer that is kept for reuse. */
const maxSpareBytes = 512 * 1024;
const noBytes = new Uint8Array(0);

/**
 * Collects the bytes for a socket that only writes asynchronously. Copying them lets the caller reuse its own buffer at
 * once, which costs far less than allocating a new one. Two buffers alternate between being filled and being written.
 */
export class WriteBuffer {
  #filling: Uint8Array = noBytes;
  #spare: Uint8Array = noBytes;
  #length = 0;

  get isEmpty(): boolean {
    return this.#length === 0;
  }

  add(bytes: Uint8Array): void {
    const length = this.#length + bytes.length;
    if (length > this.#filling.length) {
      const grown = new Uint8Array(2 ** Math.ceil(Math.log2(length)));
      grown.set(this.#filling.subarray(0, this.#length));
      this.#filling = grown;
    }
    this.#filling.set(bytes, this.#length);
    this.#length = length;
  }

  /** Removes and returns all bytes. They stay valid until the next call. */
  take(): Uint8Array {
    const full = this.#filling;
    const bytes = full.subarray(0, this.#length);
    this.#filling = this.#spare;
    this.#spare = full.length > maxSpareBytes ? noBytes : full;
    this.#length = 0;
    return bytes;
  }
}
