// An edge function that runs one contract case per request.
import { webInstruments } from "../../contract/instruments-web.ts";
import { createHandler } from "./response.ts";

/** The fetch event of edge-runtime. */
interface FetchEvent extends Event {
  request: Request;
  respondWith(response: Promise<Response>): void;
}

const handleRequest = createHandler(({ urls: [proxy = ""] }) => webInstruments(proxy));

addEventListener("fetch", (event) => {
  const { request, respondWith } = event as FetchEvent;
  respondWith.call(event, handleRequest(request));
});
