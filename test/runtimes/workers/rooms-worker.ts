// Durable Objects that publish, and return their results over RPC.
// @ts-expect-error The project declares only the `env` of this module.
import { DurableObject, env } from "cloudflare:workers";
import { connect, lazyProducer } from "@danube-messaging/client";

export interface Call {
  room: string;
  method: "say" | "sayAndClose" | "results";
  timeoutMs?: number;
}

const topic = "/default/chat";
const open = () => connect({ brokers: env.DANUBE_URL, mapBrokerUrl: () => env.DANUBE_URL, onEvent() {} });
const danube = open();
const chat = lazyProducer(danube, { topic, dispatch: "reliable" });

export class Room extends DurableObject {
  say(): Promise<unknown> {
    return chat.send("hello");
  }

  async sayAndClose(timeoutMs?: number): Promise<unknown> {
    await using own = open();
    const { send } = await own.createProducer({ topic });
    return await send("hello", { timeoutMs });
  }

  async results(): Promise<unknown> {
    await using reader = await danube.subscribe({ topic, subscription: "log", create: { dispatch: "reliable" } });
    const sending = chat.send("hello");
    const results = {
      pending: danube.status(),
      id: await sending,
      run: await reader.run(() => {}, { limit: 1 }),
      registered: await danube.schemas.register("chat", { type: "string" }),
      latest: await danube.schemas.latest("chat"),
      versions: await danube.schemas.versions("chat"),
      explanation: await reader.explain(),
      health: danube.health(),
      status: danube.status(),
    };
    return { results, json: JSON.parse(JSON.stringify(results)) };
  }
}

export default {
  async fetch(request: Request, { ROOMS }: { ROOMS: { getByName(name: string): Room } }): Promise<Response> {
    const { room, method, timeoutMs } = (await request.json()) as Call;
    const stub = ROOMS.getByName(room);
    const result = await stub[method](timeoutMs).catch(({ code, outcome, message }) => ({ code, outcome, message }));
    return new Response(
      JSON.stringify(result ?? null, (_, value) => (typeof value === "bigint" ? `${value}n` : value)),
    );
  },
};
