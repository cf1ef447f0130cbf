import type { Danube, DanubeEvent, Message } from "../../src/entries/main.ts";

const partitions = 4;
const workers = 2;
const pricingReplicas = 3;

export interface Order {
  readonly id: number;
  readonly customer: string;
  /** The pricing service rejects it, so that it becomes a dead letter. */
  readonly isInvalid: boolean;
}

/** A producer, a keyed topic, two workers that call a replicated pricing service, and dead letters. */
export interface OrderPipeline {
  /** Publishes an order. Never rejects. */
  post(order: Order): Promise<unknown>;
  /** The orders that were priced, in the order of their first completion. */
  readonly completed: Map<number, Order>;
  readonly deadLettered: Set<number>;
  /** Returns the pipeline's topics and partitions that the broker at `url` owns, except the dead-letter topic. */
  topicsAt(url: string | undefined): string[];
  /** The `health()` reasons of all clients. */
  reasons(): string[];
  close(): Promise<void>;
}

export interface PipelineOptions {
  /** Suffix that makes the topic names unique. */
  name: string;
  /** Creates the client of one service. */
  connect(service: string, onEvent: (event: DanubeEvent) => void): Danube;
}

export async function startPipeline({ name, connect }: PipelineOptions): Promise<OrderPipeline> {
  const [orders, pricing, replies, failed] = ["orders", "pricing", "quotes", "failed"].map(
    (kind) => `/default/${kind}-${name}`,
  ) as [string, string, string, string];
  const topics = [...Array.from({ length: partitions }, (_, i) => `${orders}-part-${i}`), pricing, replies];
  const clients: Danube[] = [];
  const owners = new Map<string, string>();
  const completed = new Map<number, Order>();
  const deadLettered = new Set<number>();

  function startService(service: string) {
    const danube = connect(service, (event) => {
      if (event.type === "owner-found") {
        owners.set(event.topic, event.url);
      }
    });
    clients.push(danube);
    return danube;
  }

  function subscribe(service: string, topic: string, subscription: string) {
    return startService(service).subscribe({ topic, subscription, create: { dispatch: "reliable" } });
  }

  const { send } = await startService("api").createProducer({
    topic: orders,
    partitions,
    dispatch: "reliable",
    order: "key",
    subscriptions: [],
  });

  const price = ({ json, reply }: Message) =>
    (json() as Order).isInvalid ? Promise.reject(new Error("no such product")) : reply("9.99");
  for (let i = 0; i < pricingReplicas; i++) {
    const quotes = await subscribe(`pricing ${i}`, pricing, "pricing");
    // A failed run is reported by health().
    quotes.run(price, { concurrency: 8, order: "none", retries: 0, handlerTimeoutMs: 5_000 }).catch(() => {});
  }

  const letters = await subscribe("audit", failed, "dead-letters");
  letters.run(({ json }) => deadLettered.add((json() as Order).id)).catch(() => {});

  for (let share = 0; share < workers; share++) {
    const danube = startService(`worker ${share}`);
    const { request } = await danube.createRequester({ topic: pricing, replyTopic: replies });
    const subscription = await danube.subscribe({
      topic: orders,
      subscription: "billing",
      type: "exclusive",
      partitions: { share, of: workers },
      deadLetter: failed,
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

  return {
    post(order) {
      const options = { key: order.customer, deduplicationId: `order ${order.id}`, timeoutMs: 10_000 };
      return send(JSON.stringify(order), options).catch(() => {});
    },
    completed,
    deadLettered,
    topicsAt: (url) => topics.filter((topic) => owners.get(topic) === url),
    reasons: () => clients.flatMap((danube) => danube.health().reasons),
    async close() {
      await Promise.all(clients.map((danube) => danube.close({ timeoutMs: 0 })));
    },
  };
}
