// Runs the examples of a page on an embedded broker, as a reader would.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { type Runtime, runOn } from "../../../scripts/runtimes.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { type Block, blocksOf, docsBroker, recipesPage } from "../../support/doc-blocks.ts";
import { commandsOf, runCommands } from "./run-commands.ts";

/** Inside the package, so that the blocks can import it by name. */
const scratch = ".test-results/pages";
/** Where the servers in the docs listen. */
const docsPort = "listen(8080)";
/** Marks the messages that come from this file instead of an example. */
export const fedAttribute = "fed-by-test";

/**
 * Whether a block is a complete program: it is self-contained, or uses the URL of `danube-js broker`. The recipes need a
 * request, which recipes.test.ts sends.
 */
const isProgram = ({ name, code }: Block) =>
  !name.startsWith(recipesPage) &&
  /^import /m.test(code) &&
  [docsBroker, "startBroker(", "createTestMessage("].some((marker) => code.includes(marker));

/** Makes a long-running consumer exit shortly after its first output. */
const exitOnPrint = `const { log } = console;
console.log = (...words) => {
  log(...words);
  setTimeout(() => process.exit(), 500);
};
`;

/** Publishes to `topic` until `ended` settles. Returns whether any message was acknowledged. */
async function feed(broker: EmbeddedBroker, topic: string, ended: Promise<unknown>): Promise<boolean> {
  let isEnded = false;
  const stop = () => {
    isEnded = true;
  };
  ended.then(stop, stop);
  const acksBefore = broker.calls("Ack");
  while (!isEnded) {
    if (broker.topics().some((state) => state.topic.replace(/-part-\d+$/, "") === topic)) {
      await broker.publish(topic, JSON.stringify({ id: "1", total: 5 }), {
        key: crypto.randomUUID(),
        attributes: { [fedAttribute]: "true" },
      });
    }
    await sleep(100);
  }
  return broker.calls("Ack") > acksBefore;
}

/** Runs a program until it exits. A program that handles SIGTERM receives one, as it would in production. */
async function runProgram(
  broker: EmbeddedBroker,
  folder: string,
  runtime: Runtime,
  { name, file, code }: Block,
): Promise<void> {
  const sendsBefore = broker.calls("SendMessage");
  const topic = code.includes(".subscribe(") ? /\btopic: "([^"]+)"/.exec(code)?.[1] : undefined;
  const reads = topic !== undefined && !code.includes("startBroker(");
  const stopped = code.includes('"SIGTERM"') ? 'setTimeout(() => process.kill(process.pid, "SIGTERM"), 1_000);' : "";
  const program = join(folder, `${runtime}-${file}`);
  const localCode = code.replaceAll(docsBroker, broker.urls[0] as string).replaceAll(docsPort, "listen(0)");
  writeFileSync(program, `${reads ? exitOnPrint : ""}${localCode}\n${stopped}\n`);
  const running = runOn(runtime, [program], { timeoutMs: 30_000 });
  const acknowledged = !reads || (await feed(broker, topic, running));
  const finished = await running;
  const sends = code.includes("send(") && !code.includes("startBroker(") && stopped === "";
  if (finished.code !== 0 || !acknowledged || (sends && broker.calls("SendMessage") === sendsBefore)) {
    throw new Error(
      `${name} on ${runtime} exited with code ${finished.code} after ${broker.calls("SendMessage")} sends:\n${finished.output}`,
    );
  }
  expect(finished.output, `${name} must not print a warning`).not.toMatch(/danube: [A-Z_]+:/);
}

/** Whether a block uses the client of context.d.ts, and needs no file or host of its own. */
const isFragment = (block: Block) =>
  !isProgram(block) &&
  !block.name.startsWith(recipesPage) &&
  /\b(danube|admin)\.\w|deployTopic\(/.test(block.code) &&
  !/\bconnect(Admin)?\(|from "(\.|cloudflare:)|\.listen\(|\bexport /.test(block.code);

async function runFragments(broker: EmbeddedBroker, folder: string, fragments: readonly Block[]): Promise<void> {
  const files = fragments.map(({ file, code }) => {
    writeFileSync(join(folder, `run-${file}`), code);
    return join(folder, `run-${file}`);
  });
  const args = ["test/package/docs/run-fragments.ts", broker.urls[0] as string, ...files];
  const { code, output } = await runOn("node", args, { timeoutMs: 120_000 });
  expect(code, output).toBe(0);
}

export const isRunnable = (block: Block): boolean =>
  block.language === "sh" ? commandsOf(block).length > 0 : isProgram(block) || isFragment(block);

export const runnableBlocksOf = (page: string): Block[] => blocksOf(page, ["ts", "sh"]).filter(isRunnable);

/** Runs the programs, fragments and commands in the order of the page. */
export async function runPage(broker: EmbeddedBroker, page: string, runtime: Runtime = "node"): Promise<void> {
  mkdirSync(scratch, { recursive: true });
  const folder = mkdtempSync(`${scratch}/`);
  const fragments: Block[] = [];
  const flushFragments = async () => fragments.length > 0 && runFragments(broker, folder, fragments.splice(0));
  for (const block of runnableBlocksOf(page)) {
    if (block.language === "sh") {
      await flushFragments();
      await runCommands(broker, folder, block);
    } else if (isProgram(block)) {
      await flushFragments();
      await runProgram(broker, folder, runtime, block);
    } else {
      fragments.push(block);
    }
  }
  await flushFragments();
  // The files of a failed run stay, because its error refers to them.
  rmSync(folder, { recursive: true });
}
