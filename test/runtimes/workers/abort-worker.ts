// A Worker whose requests and Durable Objects share one client, and may end without closing anything.
import { connect, type Danube, type Requester } from "@danube-messaging/client/edge/full";

/** The JSON body of a request. */
export interface Order {
  brokers: string[];
  topic: string;
  action:
    | "consume"
    | "readOne"
    | "progress"
    | "requestAndClose"
    | "requestAndCloseClient"
    | "requestAndLeak"
    | "requestAndKeep"
    | "closeKept"
    | "publish"
    | "health"
    | "healthAfterReady"
    | "hasReset"
    | "warnings";
  /** The name of the Durable Object that performs the action. Default: the Worker itself. */
  object?: string;
  /** How long a handler takes, or how long a request keeps its requester open. */
  waitMs?: number;
  /** Resets the Durable Object after a handler has finished, but before its Ack is sent. */
  resetsAfterHandler?: boolean;
}

/** The state of a Durable Object, or the module-level state of the Worker. */
interface Memory {
  readonly started: string[];
  readonly handled: string[];
  requester?: Requester;
  write?(): void;
  reset?(): void;
}

const problems: string[] = [];
addEventListener("unhandledrejection", (event) => problems.push(String(event.reason?.stack ?? event.reason)));

const clients = new Map<string, Danube>();
const warnings: string[] = [];
let hasReset = false;
const sleep = (ms = 0) => new Promise((resolve) => setTimeout(resolve, ms));
async function afterMicrotasks(): Promise<void> {
  for (let count = 0; count < 200; count++) {
    await undefined;
  }
}
const price = ({ request }: Requester) => request("price", { timeoutMs: 10_000 }).then(({ text }) => text());

const actions: Record<Order["action"], (danube: Danube, order: Order, memory: Memory) => unknown> = {
  async consume(danube: Danube, { topic, waitMs, object, resetsAfterHandler }: Order, memory: Memory) {
    const { started, handled } = memory;
    const { run } = await danube.subscribe({ topic, subscription: "s", name: object });
    run(async ({ text }) => {
      started.push(text());
      await sleep(waitMs);
      handled.push(text());
      if (resetsAfterHandler) {
        // The pending write holds back the Ack.
        memory.write?.();
        hasReset = true;
        void afterMicrotasks().then(memory.reset);
      }
    }).catch((error) => problems.push(String(error)));
  },
  async readOne(danube: Danube, { topic }: Order) {
    await using subscription = await danube.subscribe({ topic, subscription: "s", type: "exclusive" });
    const texts: string[] = [];
    for await (const { text } of subscription.messages({ limit: 1, forMs: 10_000 })) {
      texts.push(text());
    }
    return texts;
  },
  progress: (_: Danube, __: Order, { started, handled }: Memory) => ({ started, handled }),
  async requestAndClose(danube: Danube, { topic, waitMs }: Order) {
    await using requester = await danube.createRequester({ topic });
    await sleep(waitMs);
    return await price(requester);
  },
  async requestAndCloseClient(_: Danube, { brokers, topic }: Order) {
    await using localClient = connectTo(brokers);
    return await price(await localClient.createRequester({ topic }));
  },
  requestAndLeak: async (danube: Danube, { topic }: Order) => price(await danube.createRequester({ topic })),
  async requestAndKeep(danube: Danube, { topic }: Order, memory: Memory) {
    memory.requester ??= await danube.createRequester({ topic });
    return price(memory.requester);
  },
  closeKept: (_: Danube, __: Order, { requester }: Memory) => requester?.close(),
  async publish(danube: Danube, { topic }: Order) {
    await (await danube.createProducer({ topic })).send("message");
  },
  health: (danube: Danube) => danube.health(),
  async healthAfterReady(danube: Danube) {
    await danube.ready().catch(() => {});
    return danube.health();
  },
  hasReset: () => hasReset,
  warnings: () => warnings.splice(0),
};

function connectTo(brokers: string[]): Danube {
  return connect({
    brokers,
    onEvent: (event) => event.type === "warning" && warnings.push(`${event.code}: ${event.message}`),
  });
}

async function perform(order: Order, memory: Memory): Promise<Response> {
  const danube = clients.get(order.brokers.join()) ?? connectTo(order.brokers);
  clients.set(order.brokers.join(), danube);
  try {
    return Response.json((await actions[order.action](danube, order, memory)) ?? null);
  } catch (error) {
    return Response.json({ ...(error as object), message: (error as Error).message });
  }
}

export class AbortingObject {
  readonly #memory: Memory;

  constructor(state: { abort(): void; storage: { put(key: string, value: string): unknown } }) {
    const write = () => void state.storage.put("key", "value");
    this.#memory = { started: [], handled: [], write, reset: () => state.abort() };
  }

  async fetch(request: Request): Promise<Response> {
    if (request.method === "DELETE") {
      this.#memory.reset?.();
    }
    return perform((await request.json()) as Order, this.#memory);
  }
}

interface Env {
  OBJECTS: {
    idFromName(name: string): unknown;
    get(id: unknown): { fetch(url: string, init: RequestInit): Promise<Response> };
  };
}

const workerMemory: Memory = { started: [], handled: [] };

export default {
  async fetch(request: Request, { OBJECTS }: Env): Promise<Response> {
    const call = (name: string, init: RequestInit) =>
      OBJECTS.get(OBJECTS.idFromName(name)).fetch("http://object.test/", init);
    if (request.method !== "POST") {
      const reset = new URL(request.url).searchParams.get("reset");
      // The call fails, because the object is reset before it responds.
      await (reset && call(reset, { method: "DELETE" }).catch(() => {}));
      return Response.json(problems);
    }
    const order = (await request.json()) as Order;
    return order.object
      ? call(order.object, { method: "POST", body: JSON.stringify(order) })
      : perform(order, workerMemory);
  },
};
