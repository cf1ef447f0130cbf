import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { expect, test } from "vitest";
import { codeWith, docsBroker } from "../../support/doc-blocks.ts";
import { evaluating, startProgram } from "../../support/example-project.ts";
import { createFixture } from "../../support/fixture.ts";

// Gives each worker one bad message among good ones. nestjs.test.ts does the same for its example.

interface Worker {
  args: string[];
  topic: string;
  subscription: string;
  type?: "exclusive";
  intent?: "task_queue";
  /** Default: bytes that are neither JSON nor UTF-8. */
  bad?: string | Uint8Array;
  /** The topic that receives the bad message. Unset if the worker can handle it. */
  deadLetter?: string;
  /** Counts all handled messages, for a worker that does not print them. */
  count?(output: string): number;
}

const good = Array.from({ length: 12 }, (_, i) => JSON.stringify({ id: `good-${i}`, total: i, question: "why" }));
const countMatches = (output: string, pattern: RegExp) => new Set(output.match(pattern)).size;
const example = (name: string, ...args: string[]) => [`examples/${name}.ts`, ...args];
const recipe = (page: string, marker: string) => evaluating(codeWith(page, marker));
const orders = { topic: "orders", subscription: "billing" };
const batchLoop = `
  const orders = await danube.subscribe({ topic: "/default/orders", subscription: "billing", deadLetter: "/default/dead" });
  const insert = (rows) => console.log(JSON.stringify(rows));
  ${codeWith("docs/consuming.md", ".batches(")}`;
/** Its database is down at first, and then rejects an order that is null. */
const batchLoopWithConstraint = batchLoop.replace(
  /const insert = .*/,
  `let calls = 0;
  const isRejectedRow = (error) => error === "23502";
  const isDatabaseDown = (error) => error === "ECONNREFUSED";
  function insert(rows) {
    if (calls++ === 0) throw "ECONNREFUSED";
    if (rows.some(({ order }) => order === null)) throw "23502";
    console.log(JSON.stringify(rows));
  }`,
);
const scheduledWorker = `${codeWith("docs/workers.md", "async scheduled(")
  .replace('import { env } from "cloudflare:workers";', `const env = { DANUBE_URL: "${docsBroker}" };`)
  .replace("export default", "const worker =")}
  await worker.scheduled();`;

const workers: Record<string, Worker> = {
  "the README's consumer": { args: recipe("README.md", ".subscribe("), ...orders, deadLetter: "dead-orders" },
  "the manual's service": { args: recipe("docs/consuming.md", "SIGTERM"), ...orders, deadLetter: "dead-orders" },
  "the batch loop": { args: evaluating(batchLoop), ...orders, deadLetter: "dead" },
  "the batch loop's database": {
    args: evaluating(batchLoopWithConstraint),
    ...orders,
    bad: "null",
    deadLetter: "dead",
  },
  "the scheduled Worker": {
    args: evaluating(scheduledWorker),
    topic: "signups",
    subscription: "nightly",
    type: "exclusive",
    deadLetter: "dead-signups",
  },
  "the checkpoint recipe": {
    args: recipe("docs/tasks.md", "SIGTERM"),
    topic: "reports",
    subscription: "renderer",
    count: (output) => countMatches(output, /rendered .*/g),
  },
  "consumer/worker.ts": {
    args: example("consumer/worker"),
    topic: "jobs",
    subscription: "workers",
    bad: "",
    deadLetter: "dead-jobs",
  },
  "consumer/loop.ts": { args: example("consumer/loop"), topic: "text-orders", subscription: "printer" },
  "consumer/scheduled.ts": {
    args: example("consumer/scheduled"),
    topic: "scheduled-reports",
    subscription: "nightly",
    type: "exclusive",
    bad: Uint8Array.of(0, 255),
    deadLetter: "dead-scheduled-reports",
  },
  "consumer/database.ts": {
    args: example("consumer/database", ":memory:"),
    topic: "inserts",
    subscription: "database",
    type: "exclusive",
    count: (output) => (output.match(/\d+(?= stored)/g) ?? []).map(Number).reduce((a, b) => a + b, 0),
  },
  "agent/worker.ts": {
    args: example("agent/worker"),
    topic: "agent-jobs",
    subscription: "workers",
    intent: "task_queue",
    deadLetter: "agent-jobs-dlq",
  },
};

test.each(Object.entries(workers))("%s gets past a bad message", async (_, worker) => {
  const { args, subscription, type, intent, bad = Uint8Array.of(0, 255), deadLetter, count } = worker;
  const topic = `/default/${worker.topic}`;
  const { broker, danube } = await createFixture();
  const subscriptions = [{ name: subscription, type }];
  const { send } = await danube.createProducer({ topic, subscriptions, create: intent && { intent } });
  for (const payload of [...good.slice(0, 3), bad, ...good.slice(3)]) {
    await send(payload);
  }

  const program = startProgram(args, {
    DANUBE_URL: broker.urls[0],
    PORT: "0",
    STEP_MS: "0",
  });
  await broker.acknowledged(topic, subscription, 30_000);
  const countIn = (name: string) => broker.messages(`/default/${name}`).length;
  if (count) {
    await expect.poll(() => count(program.output)).toBe(good.length + 1);
  } else {
    await expect.poll(() => countMatches(program.output, /good-\d+/g)).toBe(good.length);
  }
  if (deadLetter) {
    expect(countIn(deadLetter)).toBe(1);
  }
});

test.each(["the scheduled Worker", "consumer/scheduled.ts"])("%s does not spend its run on nacks", async (name) => {
  const { args, subscription, type, bad = "{", ...worker } = workers[name] as Worker;
  const topic = `/default/${worker.topic}`;
  const { broker, danube } = await createFixture();
  const subscriptions = [{ name: subscription, type }];
  const { send } = await danube.createProducer({ topic, partitions: 4, subscriptions });
  // The bad messages fill every partition's window, and need 160 attempts.
  await Promise.all([...Array(40).fill(bad), ...good].map((payload) => send(payload)));

  // How much one run achieves depends on the machine.
  let output = "";
  for (let runs = 0; runs < 3 && countMatches(output, /good-\d+/g) < good.length; runs++) {
    const program = startProgram(args, { DANUBE_URL: broker.urls[0] });
    expect(await program.ended).toEqual([0, null]);
    output += program.output;
  }
  expect(countMatches(output, /good-\d+/g)).toBe(good.length);
});

test("the batch loop exits and keeps its batch after an error that it does not recognize", async () => {
  const { broker, danube } = await createFixture();
  const { send } = await danube.createProducer({ topic: "/default/orders", subscriptions: [{ name: "billing" }] });
  await send("{}");
  const failing = `const insert = () => Promise.reject("no such table");
    const isRejectedRow = () => false;
    const isDatabaseDown = () => false;`;
  const program = startProgram(evaluating(batchLoop.replace(/const insert = .*/, failing)), {
    DANUBE_URL: broker.urls[0],
  });
  expect(await program.ended).toEqual([1, null]);
  expect([program.output, broker.calls("Ack")]).toEqual([expect.stringContaining("no such table"), 0]);
});

test("consumer/database.ts dead-letters a row that violates a constraint, and stores the others", async () => {
  const { broker, danube } = await createFixture();
  using folder = mkdtempDisposableSync(join(tmpdir(), "events-"));
  const file = join(folder.path, "events.db");
  using database = new DatabaseSync(file);
  database.exec("CREATE TABLE events (id TEXT PRIMARY KEY, at TEXT, text TEXT CHECK (text <> 'bad'))");
  const topic = "/default/inserts";
  const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "database", type: "exclusive" }] });
  await Promise.all(["a", "bad", "b"].map((text) => send(text)));

  const program = startProgram(example("consumer/database", file), { DANUBE_URL: broker.urls[0] });
  await broker.acknowledged(topic, "database", 30_000);
  await program.kill("SIGTERM");
  expect(database.prepare("SELECT text FROM events").all()).toMatchObject([{ text: "a" }, { text: "b" }]);
  expect(broker.messages("/default/dead-inserts")).toMatchObject([{ text: "bad" }]);
});
