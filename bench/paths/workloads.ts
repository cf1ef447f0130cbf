import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { z } from "zod";
import type { Command } from "../../src/cli/command.ts";
import { deadLetters } from "../../src/cli/dead-letters.ts";
import type { Danube } from "../../src/entries/main.ts";
import { entryOf } from "../checkout.ts";
import { arkOrder, createOrder, jsonOrder, valibotOrder, zodOrder } from "../features/orders.ts";
import type { Library } from "../features/programs.ts";
import { consuming, handleAll, newTopic, sending, type Workload } from "../features/workloads.ts";

/** A checkout, and what its workloads share. */
export interface Side {
  root: string;
  library: Library;
  danube: Danube;
  brokers: string[];
  /** A folder for temporary files. */
  folder: string;
}

/** An operation whose input has a size: one message, one import or one replay. */
export interface Path {
  name: string;
  /** The usual size of the input, in `unit`. */
  size: number;
  unit: string;
  /** Number of operations in a round. */
  repeats: number;
  /** Whether a checkout has this path. Default: every checkout has it. */
  isIn?(side: Side): boolean;
  create(side: Side, size: number): Promise<Workload>;
}

const messagesPerRound = 150;
const newSubject = () => `bench-${crypto.randomUUID()}`;

function stripping(name: string, schema: object, input = { size: 1, unit: "kB", create: createOrder }): Path {
  return {
    ...input,
    name: `stripping: ${name}`,
    repeats: messagesPerRound,
    create: ({ danube, library }, size) =>
      sending(danube, {
        payload: { ...input.create(size), token: "secret" },
        schema: library.json(newSubject(), { schema }),
      }),
  };
}

const zodTree: z.ZodType = z.lazy(() => z.union([z.object({ leaf: z.number() }), z.object({ child: zodTree })]));
const createTree = (levels: number): object => (levels === 1 ? { leaf: 1 } : { child: createTree(levels - 1) });

/** Sends an order whose items pass through `change`, which makes the producer compare the output with the input. */
function transforming(name: string, change: (item: z.ZodObject) => z.ZodType): Path {
  const order = zodOrder as z.ZodObject<{ items: z.ZodArray<z.ZodObject> }>;
  const schema: z.ZodType = order.extend({ items: z.array(change(order.shape.items.element)) });
  return {
    name: `output: ${name}`,
    size: 1,
    unit: "kB",
    repeats: messagesPerRound,
    create: ({ danube, library }, size) =>
      sending(danube, { payload: createOrder(size), schema: library.json(newSubject(), { schema }) }),
  };
}

const timeFields = [
  { name: "day", type: { type: "int", logicalType: "date" } },
  { name: "at", type: { type: "long", logicalType: "timestamp-micros" } },
];
const avroTimes = { type: "array", items: { type: "record", name: "Reading", fields: timeFields } };

function avroTimesPath(name: string, start: typeof consuming): Path {
  return {
    name: `Avro times: ${name}`,
    size: 20,
    unit: "times",
    repeats: messagesPerRound,
    create: ({ danube, library }, size) =>
      start(danube, {
        payload: Array.from({ length: size / 2 }, () => ({ day: "2026-07-01", at: "2026-07-01T10:00:00.123456Z" })),
        schema: library.avro(newSubject(), { schema: avroTimes, encoding: "datum" }),
      }),
  };
}

function validation(name: string, schema: object): Path {
  return {
    name: `validation: ${name}`,
    size: 1,
    unit: "kB",
    repeats: messagesPerRound,
    create: ({ danube, library }, size) =>
      consuming(danube, { payload: createOrder(size), schema: library.json(newSubject(), { schema, validate: true }) }),
  };
}

const csvColumns = { id: "string", customer: "string", quantity: "integer", total: "number", paid: "boolean" };
const csvSchema = {
  type: "object",
  properties: Object.fromEntries(Object.entries(csvColumns).map(([name, type]) => [name, { type }])),
};

function csvImport(name: string, formatCell: (value: unknown) => string): Path {
  async function create({ root, library, danube, brokers, folder }: Side, size: number): Promise<Workload> {
    const { produce }: { produce: Command } = await import(new URL("../cli/produce.ts", entryOf(root, "deno")).href);
    const [topic, subject, file] = [newTopic(), newSubject(), join(folder, `${name}-${size}.csv`)];
    const rows = Array.from({ length: size }, (_, i) => [`o-${i}`, `Example ${i % 50} Ltd`, i % 9, i + 0.25, true]);
    await writeFile(file, [Object.keys(csvColumns), ...rows].map((row) => `${row.map(formatCell)}\n`).join(""));
    await danube.createProducer({ topic, dispatch: "reliable", schema: library.json(subject, { schema: csvSchema }) });
    const options = ["--header", "--key-from=csv:customer", `--schema=json:${subject}`, "--order=key", "--quiet"];
    const args = [topic, file, ...options, `--broker=${brokers}`];
    return {
      async run() {
        if ((await produce.run(args)) !== 0) {
          throw new Error(`the import of ${file} failed`);
        }
      },
    };
  }
  return { name: `CSV import: ${name}`, size: 400, unit: "rows", repeats: 1, create };
}

/** Replays the letters of a topic until `signal` aborts, which avoids the wait for further letters. */
type Replay = (side: Side, topic: string, signal: AbortSignal) => Promise<unknown>;

const replayWithApi: Replay = ({ library, danube }, topic, signal) =>
  library.replayDeadLetters(danube, topic, { signal });

const replayWithCli: Replay = async ({ brokers }, topic, signal) => {
  signal.addEventListener("abort", () => process.emit("SIGINT"));
  // The command's summary would end up in the table.
  const { log } = console;
  console.log = () => {};
  try {
    await (deadLetters.commands["replay"] as Command).run([topic, `--broker=${brokers}`]);
  } finally {
    console.log = log;
  }
};

/** Measures a replay together with the consumer that handles its messages. */
function replaying(name: string, replay: Replay, isIn: (side: Side) => boolean): Path {
  async function create(side: Side, limit: number): Promise<Workload> {
    const [topic, deadLetter] = [newTopic(), newTopic()];
    const { run: send } = await sending(side.danube, { payload: JSON.stringify(createOrder(1)) }, topic);
    const subscription = await side.danube.subscribe({ topic, subscription: "billing", deadLetter });
    return {
      async prepare() {
        await send(limit);
        await subscription.run(() => Promise.reject(new Error("declined")), { limit, retries: 0 });
      },
      async run() {
        const stop = new AbortController();
        await Promise.all([
          handleAll(subscription, () => {}, limit).finally(() => stop.abort()),
          replay(side, deadLetter, stop.signal),
        ]);
      },
    };
  }
  return { name: `replay: ${name}`, size: 20, unit: "dead letters", repeats: 1, isIn, create };
}

export const paths: readonly Path[] = [
  stripping("Zod", zodOrder),
  stripping("Valibot", valibotOrder),
  stripping("ArkType", arkOrder),
  stripping("Zod, recursive union", zodTree, { size: 9, unit: "levels", create: createTree }),
  transforming("unchanged", (item) => item),
  transforming("default", (item) => item.extend({ currency: z.string().default("EUR") })),
  transforming("mask", (item) => item.extend({ sku: z.string().transform((sku) => `***${sku.slice(-3)}`) })),
  transforming("rename", (item) => item.transform(({ name, ...rest }) => ({ ...rest, title: name }))),
  avroTimesPath("send", sending),
  avroTimesPath("consume", consuming),
  validation("JSON Schema", jsonOrder),
  validation("Zod", zodOrder),
  csvImport("unquoted", String),
  csvImport("quoted", (value) => `"${value}"`),
  replaying("API", replayWithApi, ({ library }) => "replayDeadLetters" in library),
  replaying("CLI", replayWithCli, ({ root }) => root === process.cwd()),
];
