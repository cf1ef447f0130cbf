// Checks the README, docs/ and examples/: every TypeScript block compiles, the examples of each page run in sequence on
// one embedded broker, links resolve, and the CLI accepts the documented options.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { run } from "../../../scripts/run.ts";
import { type Runtime, runOn, runtimes } from "../../../scripts/runtimes.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { type Block, blocksOf, docsBroker, pages, recipesPage } from "../../support/doc-blocks.ts";

/** Inside the package, so that the blocks can import it by name. */
const folder = ".test-results/docs";
/** Where the servers in the docs listen. */
const docsPort = "listen(8080)";

async function compile(blocks: readonly Block[]): Promise<void> {
  for (const { file, code } of blocks) {
    writeFileSync(join(folder, file), `${code}\nexport {};\n`);
  }
  const compilerOptions = { isolatedDeclarations: false, declaration: false };
  const config = {
    extends: "../../tsconfig.json",
    compilerOptions,
    include: ["*.ts", "../../test/package/docs/*.d.ts"],
    exclude: [],
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
  const { code, output } = await run("tsc", ["-p", folder]);
  if (code !== 0) {
    throw new Error(output);
  }
}

/**
 * Whether a block is a complete program: it is self-contained, or uses the URL of `danube broker`. The recipes need a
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
  // Give the program time to create the topic with its own options.
  for (const createAt = Date.now() + 5_000; !isEnded; ) {
    if (broker.topics().some((state) => state.topic.replace(/-part-\d+$/, "") === topic)) {
      await broker.publish(topic, JSON.stringify({ id: "1", total: 5 }));
    } else if (Date.now() > createAt) {
      await broker.createTopic(topic);
    }
    await sleep(100);
  }
  return broker.calls("Ack") > acksBefore;
}

/** Runs a program until it exits. A program that handles SIGTERM receives one, as it would in production. */
async function runProgram(broker: EmbeddedBroker, runtime: Runtime, { name, file, code }: Block): Promise<void> {
  const sendsBefore = broker.calls("SendMessage");
  const topic = /\.subscribe\(\{\s*topic: "([^"]+)"/.exec(code)?.[1];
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
}

/** Whether a block uses the client of context.d.ts, and needs no file or host of its own. */
const isFragment = (block: Block) =>
  !isProgram(block) &&
  !block.name.startsWith(recipesPage) &&
  /\b(danube|admin)\.\w/.test(block.code) &&
  !/\bconnect(Admin)?\(|from "(\.|cloudflare:)|\.listen\(|\bexport /.test(block.code);

async function runFragments(broker: EmbeddedBroker, fragments: readonly Block[]): Promise<void> {
  const files = fragments.map(({ file, code }) => {
    writeFileSync(join(folder, `run-${file}`), code);
    return join(folder, `run-${file}`);
  });
  const args = ["test/package/docs/run-fragments.ts", broker.urls[0] as string, ...files];
  const { code, output } = await runOn("node", args, { timeoutMs: 120_000 });
  expect(code, output).toBe(0);
}

/** Runs the examples in the order of the page, as a reader would. */
async function runPage(runtime: Runtime, page: string): Promise<void> {
  await using broker = await startBroker({ generation: "0.19" });
  const fragments: Block[] = [];
  const flushFragments = async () => fragments.length > 0 && runFragments(broker, fragments.splice(0));
  for (const block of blocksOf(page)) {
    if (isProgram(block)) {
      await flushFragments();
      await runProgram(broker, runtime, block);
    } else if (isFragment(block)) {
      fragments.push(block);
    }
  }
  await flushFragments();
}

/** Returns GitHub's anchor for a heading. */
const anchorOf = (heading: string) =>
  heading
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1")
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
    .trim()
    .replaceAll(/\s/g, "-");

function links(): void {
  const textOf = (page: string) => readFileSync(page, "utf8").replaceAll(/^```.*?^```$/gms, "");
  const brokenLinks = pages().flatMap((page) =>
    [...textOf(page).matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)/g)].flatMap(([link, path = "", anchor]) => {
      const target = path === "" ? page : join(dirname(page), path);
      const exists =
        existsSync(target) &&
        (anchor === undefined ||
          [...textOf(target).matchAll(/^#+ (.*)$/gm)].some(([, title = ""]) => anchorOf(title) === anchor));
      return exists ? [] : [`${page}: ${link}`];
    }),
  );
  if (brokenLinks.length > 0) {
    throw new Error(`broken links:\n${brokenLinks.join("\n")}`);
  }
}

/** Checks that the `danube` commands in shell blocks use only existing options. */
async function commands(): Promise<void> {
  const blocks = pages().flatMap((page) =>
    [...readFileSync(page, "utf8").matchAll(/^ *```sh\n(.*?)^ *```$/gms)].map(([, code = ""]) => code),
  );
  const lines = [
    ...blocks
      .join("")
      .matchAll(
        /(?:\bdanube|@danube-messaging\/client) (produce|consume|bench|broker|quickstart|(?:schema|topics|subscriptions|namespaces) \w+)\b([^#|\n]*)/g,
      ),
  ];
  const mismatches: string[] = [];
  for (const [line, command = "", rest = ""] of lines) {
    const { code, output } = await run("node", ["dist/src/cli/main.js", ...command.split(" "), "--help"]);
    const options = rest.match(/(?<=\s)--?[a-z][\w-]*/g) ?? [];
    if (code !== 0 || options.some((option) => !new RegExp(`\\s${option}[\\s,]`).test(output))) {
      mismatches.push(line);
    }
  }
  if (mismatches.length > 0 || lines.length === 0) {
    throw new Error(`unknown CLI commands or options:\n${mismatches.join("\n")}`);
  }
}

rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
const blocks = pages().flatMap(blocksOf);
const runnablePages = pages().filter((page) => blocksOf(page).some((block) => isProgram(block) || isFragment(block)));

test("the docs contain no broken links", links);

test("every TypeScript block in the docs compiles", async () => {
  expect(runnablePages).not.toEqual([]);
  await compile(blocks);
});

test("the CLI accepts every option used in the docs", commands);

for (const page of runnablePages) {
  for (const runtime of page === "README.md" ? runtimes : (["node"] as const)) {
    test.concurrent(`the examples of ${page} run in sequence on ${runtime}`, () => runPage(runtime, page));
  }
}
