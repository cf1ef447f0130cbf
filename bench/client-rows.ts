import { type ConnectOptions, connect, type Producer, type TransportName } from "../src/entries/main.ts";
import type { Connect } from "./checkout.ts";
import { producerFor, ways } from "./loads.ts";
import { measure, type Row } from "./row.ts";
import type { ServerName } from "./servers.ts";

/**
 * The client's own rows. Each has a client, a connection and a topic of its own, for all rounds, as programs have them: runtimes compile less
 * well what is made again each second. A client with nothing under way holds no process.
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
