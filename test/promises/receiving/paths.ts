import { vi } from "vitest";
import type { Danube, Message, SubscribeOptions, Subscription } from "../../../src/entries/main.ts";
import type { Application } from "../../simulation/harness/process.ts";

/** The application's work for one message. Only paths with a handler have a signal. */
type Work = (message: Message<unknown>, signal?: AbortSignal) => Promise<void>;

/** A subscription that is being read. */
export interface Consumer {
  readonly subscription: Subscription<unknown>;
  /** Resolves when the reader has ended. */
  readonly read: (signal: AbortSignal) => Promise<unknown>;
  readonly close: () => Promise<void>;
}

export interface Path {
  open(app: Application, brokers: string[], options: SubscribeOptions<unknown>, work: Work): Promise<Consumer>;
  /** Whether a framework starts the reader, so that the application can only close it. */
  readonly isManaged?: true;
}

type Read = (subscription: Subscription<unknown>, work: Work, signal: AbortSignal) => Promise<unknown>;

function readWith(read: Read, ack?: "manual"): Path {
  return {
    async open(app, brokers, options, work) {
      const danube = app.connect({ brokers });
      const subscription = await danube.subscribe({ ...options, ack });
      return { subscription, read: (signal) => read(subscription, work, signal), close: danube.close };
    },
  };
}

const workOrNack = (work: Work, message: Message<unknown>) => work(message).catch(() => message.nack());

/** The ways to read a subscription. */
export const paths: Readonly<Record<string, Path>> = {
  run: readWith(({ run }, work, signal) => run((message, context) => work(message, context.signal), { signal })),

  loop: readWith(async ({ messages }, work, signal) => {
    for await (const message of messages({ signal })) {
      await workOrNack(work, message);
    }
  }),

  batches: readWith(async ({ batches }, work, signal) => {
    for await (const batch of batches({ limit: 2, signal })) {
      await Promise.all(batch.map((message) => workOrNack(work, message)));
    }
  }),

  readable: readWith(({ readable }, work, signal) =>
    readable({ signal }).pipeTo(new WritableStream({ write: (message) => workOrNack(work, message) })),
  ),

  "manual ack": readWith(async ({ messages }, work, signal) => {
    for await (const message of messages({ signal })) {
      work(message).then(message.ack, () => message.nack());
    }
  }, "manual"),

  Nest: {
    isManaged: true,
    async open(app, brokers, { topic, subscription: name, ...consumer }, work) {
      const { DanubeServer } = await app.modules.importNest();
      const options = { brokers, subscription: name, consumer: { ...consumer, create: undefined } };
      const server = new DanubeServer({ ...options, onEvent: (event) => app.record(event) });
      server.addHandler(topic, (_, { message, signal }) => work(message, signal), true);
      // The client does not list a closed subscription, whose counters are checked too.
      const subscribe = vi.spyOn(server.unwrap<Danube>(), "subscribe");
      await new Promise<void>((resolve, reject) => server.listen((error) => (error ? reject(error) : resolve())));
      return {
        subscription: await subscribe.mock.results[0]?.value,
        read: async () => {},
        close: () => server.close(),
      };
    },
  },
};
