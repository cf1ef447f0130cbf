// A typical Worker that publishes the requested messages and responds with their IDs.
import { type ConnectOptions, connect, isDanubeError, json, type ProducerOptions } from "@danube-messaging/client";
import { sleep } from "../../support/sleep.ts";

/** The JSON body of a request. */
export interface Order {
  options: ConnectOptions;
  producer: ProducerOptions;
  /** Strings, or values of the schema. */
  messages: unknown[];
  /** The subject and the JSON Schema. */
  schema?: { subject: string; schema: object };
  /** Sends concurrently. */
  atOnce?: boolean;
  /** Waits between messages. */
  pauseMs?: number;
  /** Only calls `ready()`. */
  onlyReady?: boolean;
  /** Leaves the client open. */
  leavesOpen?: boolean;
  /** Time that the request stays open after publishing. */
  lingerMs?: number;
}

export interface PublishResult {
  ids: { topic: string; partition: number | undefined; sequence: number }[];
  error?: { name: string; code: string | undefined; message: string; causes: string };
}

// Uncaught errors.
const problems: string[] = [];
addEventListener("unhandledrejection", (event) => problems.push(String(event.reason?.stack ?? event.reason)));
addEventListener("error", (event) => problems.push(event.message));

async function publish(order: Order): Promise<PublishResult> {
  const { producer, schema, messages, atOnce = false, pauseMs = 0 } = order;
  const ids: PublishResult["ids"] = [];
  try {
    await using clients = new AsyncDisposableStack();
    const danube = connect(order.options);
    if (!order.leavesOpen) {
      clients.use(danube);
    }
    if (order.onlyReady) {
      await danube.ready();
      return { ids };
    }
    const { send } = schema
      ? await danube.createProducer({ ...producer, schema: json(schema.subject, { schema: schema.schema }) })
      : await danube.createProducer(producer);
    const sendOne = async (message: unknown) => {
      const { topic, partition, sequence } = await send(message as string);
      ids.push({ topic, partition, sequence });
    };
    if (atOnce) {
      await Promise.all(messages.map(sendOne));
    } else {
      for (const message of messages) {
        await sendOne(message);
        await sleep(pauseMs);
      }
    }
  } catch (error) {
    return { ids, error: described(error) };
  }
  await sleep(order.lingerMs ?? 0);
  return { ids };
}

function described(error: unknown): NonNullable<PublishResult["error"]> {
  const { name, message, cause } = error as Error;
  return { name, code: isDanubeError(error) ? error.code : undefined, message, causes: causesOf(cause) };
}

function causesOf(error: unknown): string {
  return error instanceof Error ? `${error.message}; ${causesOf(error.cause)}` : "";
}

export default {
  async fetch(request: Request): Promise<Response> {
    return request.method === "POST"
      ? Response.json(await publish((await request.json()) as Order))
      : Response.json(problems);
  },
};
