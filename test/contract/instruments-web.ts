import { openReaderWithTransports } from "../../src/testing/utilities/reader.ts";
import { createFetchConnectTransport } from "../../src/transport/fetch/intercepted.ts";
import { fullWebTransports } from "../../src/transport/tables/web-full.ts";
import type { Instruments } from "./fixture.ts";

/** For runtimes that only have fetch. Calls go through the proxy, with a header that selects the broker. */
export function webInstruments(proxy: string): Instruments {
  return {
    openReader: (options, topic, readOptions) =>
      openReaderWithTransports(fullWebTransports, options, topic, readOptions),
    openTransport(brokerUrl) {
      const transport = createFetchConnectTransport(proxy, {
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
