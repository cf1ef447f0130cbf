// A Worker that runs one contract case per request, because a client belongs to its request.

import { openReaderWithTransports } from "../../../src/testing/utilities/reader.ts";
import { dialWorkerd } from "../../../src/transport/dial/workerd.ts";
import { socketConnect } from "../../../src/transport/socket/intercepted.ts";
import { fullWorkerdTransports } from "../../../src/transport/tables/workerd-full.ts";
import type { Instruments } from "../../contract/fixture.ts";
import { webInstruments } from "../../contract/instruments-web.ts";
import { createHandler } from "./response.ts";

const socket = socketConnect(dialWorkerd);
const overSockets: Instruments = {
  openReader: (options, topic, readOptions) =>
    openReaderWithTransports(fullWorkerdTransports, options, topic, readOptions),
  openTransport(brokerUrl) {
    const transport = socket(brokerUrl, {});
    return { transport, close: transport.close };
  },
};

const handleRequest = createHandler(({ transport, urls: [url = ""] }) =>
  transport === "fetch" ? webInstruments(url) : overSockets,
);

export default { fetch: (request: Request): Promise<Response> => handleRequest(request) };
