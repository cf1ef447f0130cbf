// Serves the edge recipe on a WebAssembly host, which evaluates this module once, during the build.
import { connect, lazyProducer } from "@danube-messaging/client";
import publish from "../../../examples/edge/function.ts";

interface FetchEvent extends Event {
  request: Request;
  respondWith(response: Promise<Response>): void;
}

const danube = connect(process.env["DANUBE_URL"] as string);
const { send } = lazyProducer(danube, { topic: "/default/deduplicated", deduplicate: true });

addEventListener("fetch", (event) => {
  const { request } = event as FetchEvent;
  const isDeduplicated = request.url.endsWith("/deduplicated");
  (event as FetchEvent).respondWith(isDeduplicated ? send("click").then(() => new Response("sent")) : publish(request));
});
