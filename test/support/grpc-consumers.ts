// Consumers that use plain gRPC calls instead of the client, over real sockets or in the simulation.
import { type Client, Code, ConnectError, createClient, type Transport } from "@connectrpc/connect";
import {
  HealthCheckRequest_ClientType as ClientType,
  ConsumerService,
  Discovery,
  HealthCheck,
  ConsumerRequest_InitialPosition as InitialPosition,
  ProducerService,
  HealthCheckResponse_ClientStatus as Status,
  type StreamMessage,
  ConsumerRequest_SubscriptionType as Type,
} from "../../gen/danube/danube_api_pb.ts";
import { StorageService } from "../../gen/danube/danube_storage_pb.ts";

/** A client connection and its service clients. */
export interface Connection {
  readonly producers: Client<typeof ProducerService>;
  readonly consumers: Client<typeof ConsumerService>;
  readonly discovery: Client<typeof Discovery>;
  readonly health: Client<typeof HealthCheck>;
  readonly storage: Client<typeof StorageService>;
  /** Drops the connection abruptly, as a crashed process would. */
  cut(): void;
  /** Waits on the clock that the broker uses. */
  sleep(ms: number): Promise<void>;
}

export function createConnection(transport: Transport, { cut, sleep }: Pick<Connection, "cut" | "sleep">): Connection {
  return {
    producers: createClient(ProducerService, transport),
    consumers: createClient(ConsumerService, transport),
    discovery: createClient(Discovery, transport),
    health: createClient(HealthCheck, transport),
    storage: createClient(StorageService, transport),
    cut,
    sleep,
  };
}

const decoder = new TextDecoder();

/** Returns `n` consecutive integers as strings. */
export function numbered(n: number, from = 0): string[] {
  return Array.from({ length: n }, (_, i) => String(from + i));
}

export interface SubscriberOptions {
  topic: string;
  subscription?: string;
  name?: string;
  type?: Type;
  keyFilters?: string[];
  from?: keyof typeof InitialPosition;
  over: Connection;
}

/** A consumer that has subscribed. */
export interface Subscriber {
  readonly id: bigint;
  /** Opens a stream, optionally over another connection. */
  receive(connection?: Connection): Stream;
  ack(...messages: StreamMessage[]): Promise<void>;
  nack(message: StreamMessage, delayMs?: number): Promise<void>;
  /** `"OK"` or `"CLOSE"`. */
  health(): Promise<string>;
  /** Calls CloseConsumer. */
  close(): Promise<void>;
}

export interface Stream {
  /** All messages received so far. */
  readonly messages: StreamMessage[];
  /** The payloads of `messages` as strings. */
  texts(): string[];
  /** Resolves with the first `n` messages. On timeout, rejects with an error that lists those received. */
  count(n: number, withinMs?: number): Promise<StreamMessage[]>;
  /** Resolves when the broker has accepted the call. */
  readonly accepted: Promise<void>;
  /** How the stream ended: `"end"`, or the status code and message. */
  readonly ended: Promise<string>;
  /** Cancels the stream. */
  leave(): void;
}

export async function subscriber(options: SubscriberOptions): Promise<Subscriber> {
  const {
    topic,
    subscription = "s",
    name = "c",
    type = Type.Exclusive,
    keyFilters = [],
    from = "Latest",
    over,
  } = options;
  const { consumerId: id } = await over.consumers.subscribe(
    {
      topicName: topic,
      subscription,
      consumerName: name,
      subscriptionType: type,
      keyFilters,
      initialPosition: InitialPosition[from],
    },
    { timeoutMs: 20_000 },
  );
  const ackFieldsOf = ({ msgId }: StreamMessage) => ({ subscriptionName: subscription, ...(msgId && { msgId }) });
  return {
    id,
    receive: (other = over) => receive(other, id),
    async ack(...messages) {
      for (const message of messages) {
        await over.consumers.ack(ackFieldsOf(message), { timeoutMs: 20_000 });
      }
    },
    async nack(message, delayMs) {
      const delay = delayMs === undefined ? {} : { delayMs: BigInt(delayMs) };
      await over.consumers.nack({ ...ackFieldsOf(message), ...delay }, { timeoutMs: 20_000 });
    },
    async health() {
      const { status } = await over.health.healthCheck({ client: ClientType.Consumer, id });
      return status === Status.OK ? "OK" : "CLOSE";
    },
    async close() {
      await over.consumers.closeConsumer({ consumerId: id }, { timeoutMs: 20_000 });
    },
  };
}

function receive({ consumers, sleep }: Connection, consumerId: bigint): Stream {
  const messages: StreamMessage[] = [];
  const controller = new AbortController();
  let arrived = () => {};
  let accept = () => {};
  const accepted = new Promise<void>((resolve) => (accept = resolve));

  async function read(): Promise<string> {
    try {
      const call = { signal: controller.signal, onHeader: accept };
      for await (const message of consumers.receiveMessages({ consumerId }, call)) {
        messages.push(message);
        arrived();
      }
      return "end";
    } catch (reason) {
      return described(reason);
    }
  }

  const texts = () => messages.map(({ payload }) => decoder.decode(payload));
  return {
    messages,
    texts,
    async count(n, withinMs = 20_000) {
      const late = sleep(withinMs).then(() => "late");
      while (messages.length < n) {
        if ((await Promise.race([new Promise<void>((resolve) => (arrived = resolve)), late])) === "late") {
          throw new Error(`received ${messages.length} of ${n} messages within ${withinMs} ms: ${texts()}`);
        }
      }
      return messages.slice(0, n);
    },
    accepted,
    ended: read(),
    leave: () => controller.abort(),
  };
}

function described(reason: unknown): string {
  const { code, rawMessage } = ConnectError.from(reason);
  // The simulation's transport is the client's, whose errors have the code in `status`.
  const { status = code } = reason as { status?: Code };
  return `${Code[status]}: ${rawMessage}`;
}

/** Returns the status code and message of a failed call. */
export async function failure(call: Promise<unknown>): Promise<string> {
  return call.then(() => "no failure", described);
}
