import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Admin } from "../../src/entries/admin.ts";
import { connect, type Danube, type DanubeEvent, type Message } from "../../src/entries/main.ts";

const partitions = 4;
const workers = 2;

export interface Order {
  readonly id: number;
  readonly customer: string;
  /** The pricing service rejects it, so that it becomes a dead letter. */
  readonly isInvalid: boolean;
}

/** An HTTP API, a keyed topic, two workers that call a pricing service, and dead letters, each with its own client. */
export interface OrderPipeline {
  /** Resolves to `true` if the API accepted the order. */
  post(order: Order): Promise<boolean>;
  /** The orders that were priced, in the order of their first completion. */
  readonly completed: Map<number, Order>;
  readonly deadLettered: Set<number>;
  /** The topics and partitions that orders pass through. */
  readonly topics: readonly string[];
  /** The `health()` reasons of all clients. */
  reasons(): string[];
  close(): Promise<void>;
}

export interface PipelineOptions {
  urls: readonly string[];
  admin: Admin | undefined;
  /** Suffix that makes the topic names unique. */
  name: string;
  onEvent(part: string, event: DanubeEvent): void;
}

export async function startPipeline({ urls, admin, name, onEvent }: PipelineOptions): Promise<OrderPipeline> {
  const [orders, pricing, replies, failed] = ["orders", "pricing", "quotes", "failed"].map(
    (kind) => `/default/${kind}-${name}`,
  ) as [string, string, string, string];
  const clients: Danube[] = [];
  const completed = new Map<number, Order>();
  const deadLettered = new Set<number>();

  function client(part: string): Danube {
    const danube = connect({ brokers: [...urls], onEvent: (event) => onEvent(part, event) });
    clients.push(danube);
    return danube;
  }

  const { send } = await client("api").createProducer({
    topic: orders,
    partitions,
    dispatch: "reliable",
    order: "key",
    subscriptions: [],
  });
  const api = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    const { id, customer }: Order = JSON.parse(String(body));
    response.statusCode = await send(body, { key: customer, deduplicationId: `order ${id}`, timeoutMs: 10_000 }).then(
      () => 202,
      () => 503,
    );
    response.end();
  }).listen(0, "127.0.0.1");
  await once(api, "listening");

  const create = { dispatch: "reliable" } as const;
  const quotes = await client("pricing").subscribe({ topic: pricing, subscription: "pricing", create, admin });
  const price = ({ json, reply }: Message) =>
    (json() as Order).isInvalid ? Promise.reject(new Error("no such product")) : reply("9.99");
  // A failed run is reported by health().
  quotes.run(price, { concurrency: 8, order: "none", retries: 0, handlerTimeoutMs: 5_000 }).catch(() => {});

  const letters = await client("audit").subscribe({ topic: failed, subscription: "dead-letters", create, admin });
  letters.run(({ json }) => deadLettered.add((json() as Order).id)).catch(() => {});

  for (let share = 0; share < workers; share++) {
    const danube = client(`worker ${share}`);
    const { request } = await danube.createRequester({ topic: pricing, replyTopic: replies });
    const subscription = await danube.subscribe({
      topic: orders,
      subscription: "billing",
      type: "exclusive",
      partitions: { share, of: workers },
      deadLetter: failed,
      admin,
    });
    const bill = async ({ json, bytes }: Message) => {
      await request(bytes, { timeoutMs: 3_000 });
      const order = json() as Order;
      completed.set(order.id, order);
    };
    // Keep retrying through an outage of the pricing service.
    const retries = (error: unknown) => (error as { code?: string }).code !== "HANDLER_FAILED" && 200;
    subscription.run(bill, { concurrency: 8, retries }).catch(() => {});
  }

  const url = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
  return {
    async post(order) {
      const response = await fetch(url, { method: "POST", body: JSON.stringify(order) });
      await response.arrayBuffer();
      return response.status === 202;
    },
    completed,
    deadLettered,
    topics: [...Array.from({ length: partitions }, (_, i) => `${orders}-part-${i}`), pricing, replies],
    reasons: () => clients.flatMap((danube) => danube.health().reasons),
    async close() {
      api.closeAllConnections();
      api.close();
      await Promise.all(clients.map((danube) => danube.close({ timeoutMs: 0 })));
    },
  };
}
