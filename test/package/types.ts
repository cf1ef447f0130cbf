// Checks that TypeScript resolves every entry point in a user's project.
import {
  type ConnectOptions,
  connect,
  DanubeError,
  json,
  type Producer,
  type SendOptions,
} from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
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
