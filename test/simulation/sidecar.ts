import type { Transport } from "@connectrpc/connect";
import type { CallFailure } from "../../src/entries/main.ts";
import type { Application } from "./harness/process.ts";
import type { Simulation } from "./harness/simulation.ts";

/**
 * A process that makes the calls of an application's custom transport. The calls ignore signals and timeouts, and
 * outlive the application's client, like requests that have already left the machine.
 */
export class Sidecar {
  readonly process: Application;
  readonly #app: Application;
  readonly #transports = new Map<string, Transport>();

  constructor(sim: Simulation, app: Application) {
    this.process = sim.spawn({ rttMs: 1 });
    this.#app = app;
  }

  /** Returns the `unary` method of a transport to `url`. */
  unaryTo(url: string): Transport["unary"] {
    return async (method, _signal, _timeoutMs, header, input) => {
      const transport = this.#transports.get(url) ?? this.process.modules.createTransport(url);
      this.#transports.set(url, transport);
      try {
        return await transport.unary(method, undefined, undefined, header, input);
      } catch (error) {
        const { kind, message, status, metadata } = error as CallFailure;
        if (kind !== "status") {
          this.#transports.delete(url);
        }
        // Each process has its own `CallFailure` class.
        throw new this.#app.modules.CallFailure(kind, message, { status, metadata });
      }
    };
  }
}
