import process from "node:process";
import { createInterface } from "node:readline";
import { connect, type DanubeError, type Producer } from "@danube-messaging/client";
import { pem } from "../../support/pem.ts";

// The application, on the runtime under test. It has one client per URL, and executes the commands on its standard
// input. It does not handle uncaught errors, so they end the process as they would for a user.

export type Resend = "always" | "never";

export interface Commands {
  createProducer(topic: string, resend: Resend): Promise<void>;
  send(topic: string, text: string): Promise<{ outcome: DanubeError["outcome"] | "acknowledged"; error?: string }>;
  /** Makes a call that is expected to fail. Returns its error, or `"retried"` after more than `maxRetries` retries. */
  probe(maxRetries: number): Promise<string>;
  subscribe(topic: string): Promise<void>;
  /** Returns the distinct messages that were handled. */
  received(): Promise<string[]>;
  close(): Promise<void>;
}

export interface Request {
  id: number;
  url: string;
  command: keyof Commands;
  args: unknown[];
}

export interface Response {
  id: number;
  value?: unknown;
  error?: string;
}

/** The name of a built-in transport, or the URL of a module that exports a custom one. */
const [specifier = ""] = process.argv.slice(2);
const transport = specifier.startsWith("file:") ? (await import(specifier)).transport : specifier;

function createClient(url: string): Commands {
  const producers = new Map<string, Producer>();
  const received = new Set<string>();
  let onRetry = (_attempt: number): void => {};
  const danube = connect({
    brokers: url,
    mapBrokerUrl: () => url,
    transport,
    ...(url.startsWith("https:") && transport !== "fetch" && { tls: { ca: pem("ca.pem") } }),
    // Ends a stall early. On a busy machine, a spurious timeout is just one more fault.
    attemptTimeoutMs: 3_000,
    createTimeoutMs: 60_000,
    onEvent: (event) => void (event.type === "retrying" && onRetry(event.attempt)),
  });

  return {
    async createProducer(topic, resend) {
      producers.set(topic, await danube.createProducer({ topic, resend, order: "none", failoverHoldMs: 0 }));
    },
    send: (topic, text) =>
      (producers.get(topic) as Producer).send(text).then(
        () => ({ outcome: "acknowledged" }),
        ({ outcome, message }: DanubeError) => ({ outcome, error: message }),
      ),
    probe(maxRetries) {
      const controller = new AbortController();
      const { signal } = controller;
      onRetry = (attempt) => void (attempt > maxRetries && controller.abort());
      return danube.createProducer({ topic: "/default/probe", create: false, signal }).then(
        () => "succeeded",
        ({ code, message }: DanubeError) => (signal.aborted ? "retried" : `${code}: ${message}`),
      );
    },
    async subscribe(topic) {
      const subscription = await danube.subscribe({ topic, subscription: "sweep" });
      void subscription.run(({ text }) => void received.add(text().trim()));
    },
    received: async () => [...received],
    close: () => danube.close({ timeoutMs: 0 }),
  };
}

const clients = new Map<string, Commands>();
const respond = (response: Response): void => console.log(JSON.stringify(response));

for await (const line of createInterface({ input: process.stdin })) {
  const { id, url, command, args }: Request = JSON.parse(line);
  const client = clients.get(url) ?? createClient(url);
  clients.set(url, client);
  if (command === "close") {
    clients.delete(url);
  }
  Reflect.apply(client[command], client, args).then(
    (value: unknown) => respond({ id, value }),
    (error: unknown) => respond({ id, error: String(error) }),
  );
}
process.exit();
