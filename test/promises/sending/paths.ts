import { lastValueFrom } from "rxjs";
import type { Danube, HandlerContext, Message, Schema } from "../../../src/entries/main.ts";
import type { Rpc } from "../../../src/entries/testing.ts";
import { attribute } from "../../../src/wire/attributes.ts";
import type { Draft } from "./draft.ts";
import type { App, World } from "./world.ts";

export type Stored = { text?: string | undefined; key?: string | undefined; attributes?: Record<string, string> };

interface Sender {
  /** Does what must precede a call, such as receiving the request for a reply. */
  prepare?(draft: Draft): Promise<unknown>;
  call(draft: Draft): Promise<unknown>;
  /** Set if the path has a client of its own. */
  client?: { unwrap(): Danube; close(): Promise<void> };
}

/** A way in which an application hands data to a broker. */
export interface Path {
  open(app: App, danube: Danube): Promise<Sender>;
  /** Default: SendMessage. */
  rpc?: Rpc;
  /** The parts of a draft that the path accepts. Default: all. */
  carries?: (keyof Stored)[];
  /** Reads what the broker has kept. Default: the messages of the topic. */
  stored?(world: World): Promise<Stored[]>;
  /** Set if the call always follows others. */
  isNeverFirst?: true;
}

export const paths: Record<string, Path> = {
  send: {
    async open({ topic }, danube) {
      const { send } = await danube.createProducer({ topic });
      return { call: ({ bytes, options }) => send(bytes, options) };
    },
  },
  lazyProducer: {
    async open({ topic, modules }, danube) {
      const { send } = modules.lazyProducer(danube, { topic });
      return { call: ({ bytes, options }) => send(bytes, options) };
    },
  },
  "lazyProducer with a schema": {
    async open(app, danube) {
      const { send } = app.modules.lazyProducer(danube, { topic: app.topic, schema: unpreparedSchema(app) });
      return { call: ({ value, options }) => send(value, options) };
    },
  },
  writable: {
    async open({ topic }, danube) {
      const { writable } = await danube.createProducer({ topic });
      return {
        async call({ bytes, options: { key, attributes } }) {
          const writer = writable({ key, attributes }).getWriter();
          await writer.write(bytes);
          await writer.close();
        },
      };
    },
  },
  request: {
    async open({ topic }, danube) {
      const { request } = await danube.createRequester({ topic });
      return { call: ({ value, options }) => request(value, options) };
    },
  },
  "queued request": {
    isNeverFirst: true,
    async open({ topic }, danube) {
      const { request } = await danube.createRequester({ topic });
      return {
        call({ value, options }) {
          // These hold all slots until they have rejected, at a fraction of the cost of 200 published requests.
          const signal = AbortSignal.abort();
          void Promise.allSettled(Array.from({ length: 200 }, () => request("", { signal })));
          return request(value, options);
        },
      };
    },
  },
  reply: {
    carries: ["text", "attributes"],
    open: (app, danube) =>
      inHandler(app, danube, ({ bytes, options: { attributes } }, { reply }) => reply(bytes, { attributes })),
  },
  "reply with a schema": {
    carries: ["text", "attributes"],
    open(app, danube) {
      const schema = unpreparedSchema(app);
      return inHandler(app, danube, ({ value, options: { attributes } }, { reply }) =>
        reply(value, { schema, attributes }),
      );
    },
  },
  checkpoint: {
    rpc: "ReportProgress",
    carries: ["text"],
    open: (app, danube) => inHandler(app, danube, ({ bytes }, _, { checkpoint }) => checkpoint(bytes)),
    async stored(world) {
      const jobs = await world.connectPeer().subscribe({ topic: world.jobs, subscription: "worker" });
      const stored: Stored[] = [];
      await jobs.run(({ checkpoint }) => checkpoint && stored.push({ text: checkpoint.text() }), {
        limit: world.broker.messages(world.jobs).length,
      });
      return stored;
    },
  },
  cancel: {
    rpc: "CancelTaskTree",
    carries: ["key"],
    open: async (_, danube) => ({ call: ({ topics, options }) => danube.cancel({ topics, task: options.key }) }),
    // A cancellation shows only in that the messages of its task are skipped.
    async stored({ topic, broker, connectPeer }) {
      const reader = await connectPeer().subscribe({ topic, subscription: "reader" });
      await broker.publish(topic, "in the task", { attributes: { [attribute.root]: "original" } });
      await broker.publish(topic, "unrelated");
      const { value: first } = await reader.messages().next();
      return first?.text() === "unrelated" ? [{ key: "original" }] : [];
    },
  },
  "dead letter": { open: openDeadLetters },
  "NestJS emit": { open: (app) => openNest(app, "emit") },
  "NestJS send": { open: (app) => openNest(app, "send") },
};

/** A JSON Schema cannot encode until its validator has been loaded. */
function unpreparedSchema({ modules }: App): Schema<unknown> {
  return modules.json("drafts", { schema: { type: "object" } });
}

/** A handler that is running until `finish` settles it. */
interface Job {
  readonly message: Message;
  readonly context: HandlerContext;
  finish(result?: Promise<unknown>): void;
}

/** Subscribes to the job topic. The returned function starts a handler, which the draft's signal aborts. */
export async function consumeJobs(
  app: App,
  danube: Danube,
  options: { topic: string; deadLetter?: string },
): Promise<(draft: Draft, attributes?: Record<string, string>) => Promise<Job>> {
  const jobs = await danube.subscribe({ ...options, subscription: "worker", create: { dispatch: "reliable" } });
  let started = Promise.withResolvers<Job>();
  void jobs.run((message, context) => new Promise((finish) => started.resolve({ message, context, finish })), {
    concurrency: 2,
    retries: options.deadLetter ? 0 : 1,
  });
  return async ({ bytes, options: { key, attributes, signal } }, controlAttributes) => {
    started = Promise.withResolvers();
    signal.addEventListener("abort", () => void jobs.stop({ timeoutMs: 0 }));
    await app.publish(options.topic, bytes.slice(), { key, attributes: { ...attributes, ...controlAttributes } });
    return started.promise;
  };
}

async function inHandler(
  app: App,
  danube: Danube,
  call: (draft: Draft, message: Message, context: HandlerContext) => Promise<void>,
): Promise<Sender> {
  const startJob = await consumeJobs(app, danube, { topic: app.jobs });
  let job: Job;
  return {
    prepare: async (draft) => (job = await startJob(draft, { [attribute.replyTo]: app.topic })),
    call: (draft) =>
      call(draft, job.message, job.context).finally(() => {
        // Leaves the job and its checkpoint to the next consumer.
        job.message.nack({ delayMs: 3_600_000 });
        job.finish();
      }),
  };
}

/** No application code awaits a dead letter, so the call settles when the client has counted or reported it. */
async function openDeadLetters(app: App, danube: Danube): Promise<Sender> {
  const startJob = await consumeJobs(app, danube, { topic: app.jobs, deadLetter: app.topic });
  let job: Job;
  return {
    prepare: async (draft) => (job = await startJob(draft)),
    async call({ options: { signal } }) {
      while (signal.aborted && !job.context.signal.aborted) {
        await app.sleep(1);
      }
      const { id, bytes, attributes } = job.message;
      // These are the objects that a handler can change.
      bytes.fill(0);
      Object.assign(attributes, { tenant: "changed" });
      job.finish(Promise.reject(new Error("the handler failed")));

      while (!app.events.some((event) => event.type === "dead-lettered" && event.id === id)) {
        const warning = app.events.find((event) => event.type === "warning" && event.code === "DEAD_LETTER_FAILED");
        if (warning || signal.aborted || danube.status().state === "closed") {
          throw warning ?? new Error("the message was left for redelivery");
        }
        await app.sleep(50);
      }
    },
  };
}

async function openNest(app: App, method: "emit" | "send"): Promise<Sender> {
  const { DanubeClient, DanubeRecord } = await app.modules.importNest();
  const client = new DanubeClient(app.options);
  return {
    client,
    call: ({ value, options: { signal: _, ...options } }) =>
      lastValueFrom(client[method](app.topic, new DanubeRecord(value, options))),
  };
}
