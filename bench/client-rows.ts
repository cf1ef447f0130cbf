import { type ConnectOptions, connect, type Producer, type TransportName } from "../src/entries/main.ts";
import type { Connect } from "./checkout.ts";
import { measure, type Row } from "./row.ts";
import type { ServerName } from "./servers.ts";
import { producerFor, sendPatterns } from "./workloads.ts";

/**
 * The rows for this client. Each row keeps one client, connection and topic for all rounds, as applications do, because
 * runtimes optimize code less well if objects are recreated every second. An idle client does not keep the process
 * alive.
 */
export function clientRows(
  server: ServerName,
  options: ConnectOptions & { transport: TransportName },
  connectClient: Connect = connect,
): Row[] {
  return sendPatterns.map((pattern) => {
    let producer: Promise<Producer> | undefined;
    return {
      server,
      name: `${options.interceptors ? "interceptor" : options.transport}: ${pattern.name}`,
      inFlight: pattern.inFlight,
      async run(seconds) {
        producer ??= producerFor(connectClient(options), pattern);
        return measure(pattern.start(await producer), seconds);
      },
    };
  });
}
