import { Code } from "@connectrpc/connect";
import type { ReceiveRequest } from "../../../../gen/danube/danube_api_pb.ts";
import { prepareCall } from "../calls.ts";
import type { ErrorRow } from "../row.ts";
import { changed } from "../wire.ts";

// ReceiveMessages, a server stream. Rejections occur before the first message.

export const receiveRows: ErrorRow[] = [
  {
    id: "receive-unknown",
    rpcs: ["ReceiveMessages"],
    when: "the consumer is unknown after its expiry, a broker restart, topic move or topic deletion; the client resubscribes",
    status: Code.Unavailable,
    message: "The consumer with the id 99 is not on this broker any more, subscribe again",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [
        changed<ReceiveRequest>(rpc, (request) => (request.consumerId = request.consumerId === 0n ? 0n : 99n)),
      ]),
  },
  {
    id: "receive-taken-over",
    rpcs: ["ReceiveMessages"],
    when: "another consumer subscribes with the same name, so the first consumer goes on standby",
    status: 0,
    message: "",
    recovery: "none",
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic });
      const { promise, resolve } = Promise.withResolvers<void>();
      const danube = context.connect([], { onEvent: ({ type }) => type === "standby" && resolve() });
      const options = { topic, subscription: "judged", type: "exclusive" } as const;
      await danube.subscribe(options);
      await context.other().subscribe(options);
      // The client monitors the other consumer for a few seconds before going on standby.
      return { result: promise, passes: true, calls: 2 };
    },
  },
  {
    id: "receive-unloaded",
    rpcs: ["ReceiveMessages"],
    when: "the topic is unloaded, so the client resubscribes on the new owner",
    status: 0,
    message: "",
    recovery: "time",
    setups: ["cluster"],
    async provoke(context) {
      const topic = context.topic();
      const { send } = await context.other().createProducer({ topic, dispatch: "reliable" });
      const subscription = await context.connect().subscribe({ topic, subscription: "judged" });
      const next = async (): Promise<string | undefined> => {
        for await (const message of subscription.messages({ limit: 1 })) {
          return message.text();
        }
        return undefined;
      };
      // A subscription without any acknowledgement loses its position when the topic moves.
      await send("before");
      await subscription.run(() => {}, { limit: 1 });
      await subscription.flush();
      await context.admin.unload(topic);
      await send("after");
      const result = next().then((text) => {
        if (text !== "after") {
          throw new Error(`expected the message "after", received ${text}`);
        }
      });
      return { result, passes: true };
    },
  },
];
