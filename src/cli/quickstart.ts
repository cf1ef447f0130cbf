import { Buffer } from "node:buffer";
import { readFile } from "node:fs/promises";
import process from "node:process";
import { connect, type Message } from "../entries/main.ts";
import { now } from "../lib/time.ts";
import { startBroker } from "../testing/start.ts";
import { type Command, defineCommand } from "./command.ts";
import { print } from "./output.ts";
import { createProgress, formatCount, formatSummary } from "./progress.ts";

const topic = "/default/opticks";

export const quickstart: Command = defineCommand({
  name: "quickstart",
  description: `
Start an embedded three-broker cluster that emulates Danube 0.23, publish about a thousand lines of text, read them back, and verify
that every line arrived exactly once and in order.`,
  options: {},
  run: runQuickstart,
});

async function runQuickstart(): Promise<number> {
  const text = await readSampleText();
  const lines = text.trimEnd().split("\n");

  await using cluster = await startBroker({ brokers: 3 });
  print(`cluster      three embedded brokers at ${cluster.urls.join(", ")}, emulating Danube 0.23`);

  await using danube = connect({ brokers: cluster.urls });
  await danube.ready();
  const producer = await danube.createProducer({ topic, name: "quickstart", dispatch: "reliable" });
  // An exclusive subscription preserves order.
  const subscription = await danube.subscribe({ topic, subscription: "quickstart", type: "exclusive" });
  print(`producer     "${producer.name}" on ${topic}, ${producer.dispatch}`);

  const pendingMessages = readAll(subscription.messages({ limit: lines.length, forMs: 60_000 }));
  const startedAt = now();
  const progress = createProgress(process.stderr);
  let bytes = 0;
  let sent = 0;
  const acknowledgements = lines.map(async (line, i) => {
    const id = await producer.send(line, { attributes: { line: String(i + 1) } });
    bytes += Buffer.byteLength(line);
    progress.update(++sent, bytes, sent / lines.length);
    return id;
  });
  const ids = await Promise.all(acknowledgements);
  progress.clear();
  print(`published    ${formatSummary(ids.length, bytes, now() - startedAt)} (one at a time, to preserve order)`);
  const last = ids.at(-1);
  print(`last id      ${last?.producer}/${last?.session}/${last?.sequence}`);

  const received = await pendingMessages;
  const mismatch = findMismatch(lines, received);
  print(`read back    ${formatCount(received.length, "line")}: ${mismatch ?? "every line arrived, once and in order"}`);

  const { owners, connections, counters } = danube.status();
  const [owner] = owners;
  print(`owner        ${owner?.url}, found with ${formatCount(counters.lookups, "lookup")}`);
  print(`connections  ${formatCount(connections.length, "transport")} in use, ${counters.transports} created`);
  return mismatch ? 1 : 0;
}

async function readAll(messages: AsyncIterable<Message>): Promise<Message[]> {
  const received: Message[] = [];
  for await (const message of messages) {
    received.push(message);
  }
  return received;
}

/** Describes the first mismatch, if any. */
function findMismatch(lines: string[], received: Message[]): string | undefined {
  for (const [i, line] of lines.entries()) {
    const message = received[i];
    if (message?.text() !== line || message.attributes["line"] !== String(i + 1)) {
      return `line ${i + 1}: expected ${JSON.stringify(line)}, received ${JSON.stringify(message?.text())} (line ${message?.attributes["line"]})`;
    }
  }
  return undefined;
}

/**
 * Reads the sample text, an excerpt of Newton's Opticks (1730), from the package's `data/` directory. The relative path
 * differs between `src/` and `dist/src/`.
 */
async function readSampleText(): Promise<string> {
  const candidates = ["../../data/opticks.txt", "../../../data/opticks.txt"].map(
    (path) => new URL(path, import.meta.url),
  );
  for (const url of candidates) {
    try {
      return await readText(url);
    } catch {
      // Try the next location.
    }
  }
  throw new Error(`the package's data/opticks.txt is missing; looked for ${candidates.join(" and ")}`);
}

/** Reads a file of the package. Deno runs a package from JSR by its URL, without a copy on disk. */
async function readText(url: URL): Promise<string> {
  if (url.protocol === "file:") {
    return readFile(url, "utf8");
  }
  const response = await fetch(url);
  if (!response.ok) {
    throw new Error(`${url} responded with status ${response.status}`);
  }
  return response.text();
}
