import { connect, type Danube } from "@danube-messaging/client";
import type { Subject } from "rxjs";
import type { CommonOptions } from "./common.ts";

const probeIntervalMs = 2_000;

type Listener = (error?: unknown) => void;

/** Holds a Danube client and its connection status. A transport that restarts after `close` creates a new instance. */
export class Connection {
  readonly danube: Danube;
  isClosed = false;
  readonly #status: Subject<string>;
  readonly #listeners: Listeners;
  readonly #connectedEvent: string;
  #isConnected: boolean | undefined;
  #isProbing = false;
  #timer: ReturnType<typeof setInterval> | undefined;

  /** Creates the client. `connectedEvent` is the event to emit once connected, named as in Nest's TCP transport. */
  constructor(
    options: Omit<CommonOptions, "namespace">,
    status: Subject<string>,
    listeners: Listeners,
    connectedEvent: string,
  ) {
    this.danube = connect(options);
    this.#status = status;
    this.#listeners = listeners;
    this.#connectedEvent = connectedEvent;
  }

  /**
   * Starts probing the brokers, because an idle client does not detect outages. Probes are sent only while the
   * application observes the status.
   */
  watch(): void {
    if (this.#timer === undefined) {
      this.#timer = setInterval(() => void this.#probe(), probeIntervalMs);
      // Not all runtimes have `unref`.
      (this.#timer as { unref?(): void }).unref?.();
      void this.#probe();
    }
  }

  /** Marks the connection as established. Called when a broker responds. */
  onResponse(): void {
    if (this.isClosed) {
      return;
    }
    // The previous connection may have finished closing since the last response. Nest drops repeated values.
    this.#status.next("connected");
    if (!this.#isConnected) {
      this.#isConnected = true;
      this.#listeners.emit(this.#connectedEvent);
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.isClosed = true;
    await this.danube.close();
    this.#onDisconnected();
  }

  async #probe(): Promise<void> {
    const isObserved = this.#status.observed || this.#listeners.size > 0;
    if (this.#isProbing || !isObserved) {
      return;
    }
    this.#isProbing = true;
    try {
      await this.danube.ready();
      this.onResponse();
    } catch (error) {
      if (!this.isClosed && this.#isConnected !== false) {
        this.#listeners.emit("error", error);
        this.#onDisconnected();
      }
    }
    this.#isProbing = false;
  }

  #onDisconnected(): void {
    if (this.#isConnected) {
      this.#listeners.emit("close");
    }
    this.#isConnected = false;
    this.#status.next("disconnected");
  }
}

/** The listeners registered with `on`. */
export class Listeners {
  readonly #entries: { event: string; listener: Listener }[] = [];

  get size(): number {
    return this.#entries.length;
  }

  add(event: string, listener: Listener): void {
    this.#entries.push({ event, listener });
  }

  emit(event: string, error?: unknown): void {
    for (const { listener } of this.#entries.filter((entry) => entry.event === event)) {
      try {
        listener(error);
      } catch (listenerError) {
        console.error(`danube: a listener for "${event}" threw an error`, listenerError);
      }
    }
  }
}
