// A Worker with a lazy producer at module scope.
import { env } from "cloudflare:workers";
import { connect, json, lazyProducer } from "@danube-messaging/client";

export interface Step {
  texts: string[];
  /** Responds without waiting, so that the runtime cancels the request's I/O. */
  abandons?: boolean;
}

const danube = connect({ brokers: env.DANUBE_URL });
const orders = lazyProducer(danube, {
  topic: "/default/orders",
  schema: json<string>("orders"),
  sendTimeoutMs: 20_000,
});

export default {
  async fetch(request: Request): Promise<Response> {
    const { texts, abandons } = (await request.json()) as Step;
    const sending = Promise.all(texts.map((text) => orders.send(text)));
    return Response.json(abandons ? [] : (await sending).map(({ partition }) => partition));
  },
};
