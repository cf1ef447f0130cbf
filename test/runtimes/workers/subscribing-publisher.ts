// A Worker whose producers list a subscription, and outlast their requests.
import { env } from "cloudflare:workers";
import { connect, lazyProducer, type Producer } from "@danube-messaging/client/edge/full";

interface Step {
  kind: "lazy" | "shared";
  text: string;
  abandonsAfterMs?: number;
}

const danube = connect({ brokers: env.DANUBE_URL.split(","), onEvent() {} });
const options = { topic: "/default/orders", partitions: 3, subscriptions: [{ name: "billing" }] };
const lazy = lazyProducer(danube, options);
let shared: Producer | undefined;

export default {
  async fetch(request: Request): Promise<Response> {
    const { kind, text, abandonsAfterMs } = (await request.json()) as Step;
    if (kind === "shared") {
      shared ??= await danube.createProducer(options);
    }
    const sending = (shared ?? lazy).send(text);
    await (abandonsAfterMs ? new Promise((resolve) => setTimeout(resolve, abandonsAfterMs)) : sending);
    return Response.json(null);
  },
};
