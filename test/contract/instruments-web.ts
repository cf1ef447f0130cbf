import { openReaderOver } from "../../src/testing/reader.ts";
import { fetchConnect } from "../../src/transport/fetch/intercepted.ts";
import { fullWebTransports } from "../../src/transport/tables/web-full.ts";
import type { Instruments } from "./world.ts";

/** Where there is nothing but fetch: through the proxy, which is told the broker that is meant. */
export function webInstruments(proxy: string): Instruments {
  return {
    openReader: (options, topic, reading) => openReaderOver(fullWebTransports, options, topic, reading),
    reach(brokerUrl) {
      const transport = fetchConnect(proxy, {
        interceptors: [
          (next) => (request) => {
            request.header.set("x-danube-broker-url", brokerUrl);
            return next(request);
          },
        ],
      });
      return { transport, close: transport.close };
    },
  };
}
