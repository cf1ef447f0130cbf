import { type ConnectOptions, connect, type Producer, type TransportName } from "../src/entries/main.ts";
import type { Connect } from "./checkout.ts";
import { producerFor, ways } from "./loads.ts";
import { measure, type Row } from "./row.ts";
import type { ServerName } from "./servers.ts";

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
  return ways.map((way) => {
    let producer: Promise<Producer> | undefined;
    return {
      server,
      name: `${options.transport}: ${way.name}`,
      inFlight: way.inFlight,
      async run(seconds) {
        producer ??= producerFor(connectClient(options), way);
        return measure(way.begin(await producer), seconds);
      },
    };
  });
}
