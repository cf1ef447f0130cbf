// Checks that TypeScript resolves every entry point in a user's project.
import {
  type ConnectOptions,
  connect,
  type Danube,
  DanubeError,
  defineTopic,
  json,
  lazyProducer,
  type Producer,
  type Schema,
  type SendOptions,
  type TopicDefinition,
} from "@danube-messaging/client";
import { type Admin, connectAdmin, deployTopic } from "@danube-messaging/client/admin";
import { avro } from "@danube-messaging/client/avro";
import { connect as onWorkers } from "@danube-messaging/client/edge";
import { connect as onWorkersWithAll } from "@danube-messaging/client/edge/full";
import { type OpenTelemetry, openTelemetry } from "@danube-messaging/client/otel";
import { protobuf } from "@danube-messaging/client/protobuf";
import { startBroker } from "@danube-messaging/client/testing";
import { connect as onPages } from "@danube-messaging/client/web";
import { connect as onPagesWithAll } from "@danube-messaging/client/web/full";

interface Order {
  id: number;
}

export class Orders {
  private producer?: Producer<Order>;

  async start(options: ConnectOptions): Promise<void> {
    const schema = json<Order>("orders");
    this.producer = await connect(options).createProducer({ topic: "/default/orders", schema });
  }

  async send(order: Order, options: SendOptions): Promise<number | undefined> {
    // @ts-expect-error: id must be a number
    await this.producer?.send({ id: "1" });
    return (await this.producer?.send(order, options))?.sequence;
  }

  isLate(error: unknown): boolean {
    return error instanceof DanubeError && error.code === "TIMEOUT";
  }
}

/** The schema's input differs from its output. */
export async function useDefinition(
  danube: Danube,
  admin: Admin,
  schema: Schema<{ id: string }, Order>,
): Promise<void> {
  const subscriptions = [
    { name: "billing", deadLetter: "/default/dead" },
    { name: "mail", type: "exclusive" },
  ] as const;
  const stored = defineTopic({ topic: "/default/orders", schema, subscriptions });
  const orders = defineTopic({
    topic: "/default/orders",
    schema,
    subscriptions: [{ name: "billing" }, { name: "mail" }],
  });
  const annotated: TopicDefinition<{ id: string }, Order, "billing" | "mail"> = stored;
  await deployTopic(danube, admin, annotated);

  const { send } = await danube.createProducer({ ...orders.producer, name: "web", partitions: undefined });
  await send({ id: "1" });
  // @ts-expect-error: a producer takes the input
  await send({ id: 1 });
  // @ts-expect-error: so does a lazy one
  await lazyProducer(danube, orders.producer).send({ id: 1 });

  const billing = await danube.subscribe({
    ...orders.consumers.billing,
    deadLetter: ({ payload }) => payload.id.toFixed(),
  });
  await billing.run(({ payload }) => payload.id.toFixed());
  const mail = await danube.subscribe(orders.consumers.mail);
  // @ts-expect-error: a consumer receives the output
  await mail.run(({ payload }) => payload.id.toUpperCase());
  // @ts-expect-error: the name is misspelled
  await danube.subscribe(orders.consumers.biling);

  const raw = defineTopic({ topic: "/default/raw", subscriptions: [{ name: "s" }] });
  await deployTopic(danube, admin, raw);
  await (await danube.createProducer(raw.producer)).send("text");
  await (await danube.subscribe(raw.consumers.s)).run(({ payload }) => payload.byteLength);
  // @ts-expect-error: it has no subscriptions
  await danube.subscribe(defineTopic({ topic: "/default/raw" }).consumers.s);
}

/** `api` stands for `@opentelemetry/api`, which is not installed here. */
export function createTelemetry<Context>(api: Parameters<typeof openTelemetry<Context>>[0]): OpenTelemetry<Context> {
  const telemetry = openTelemetry(api);
  connect({ brokers: [], telemetry });
  // @ts-expect-error: telemetry requires the result of openTelemetry(), not the function
  connect({ brokers: [], telemetry: openTelemetry });
  return telemetry;
}

const all = [
  connectAdmin,
  avro,
  openTelemetry,
  protobuf,
  startBroker,
  onWorkers,
  onWorkersWithAll,
  onPages,
  onPagesWithAll,
];

// @ts-expect-error: this would compile if the imports resolved to any
export const names: string[] = all;
