// A reader can try the pages in any order on one broker. Two rules ensure that without running every order: pages share
// only the README's topic and subject, and each page leaves those as the README's programs need them.

import { expect, test } from "vitest";
import { runtimes } from "../../../scripts/runtimes.ts";
import { type Block, blocksOf, pages } from "../../support/doc-blocks.ts";
import { startReaderBroker } from "./reader-broker.ts";
import { expectReadmeToWork, readme, readmeDeadLetters, readmeSubject, readmeTopic } from "./readme.ts";
import { isRunnable, runnableBlocksOf, runPage } from "./run-page.ts";

/** Returns the topics and subjects that a block uses on the reader's broker. Subjects in the docs end in `-value`. */
const namesIn = ({ code }: Block): string[] =>
  code.includes("startBroker(") ? [] : (code.match(/\/default\/[\w-]+|(?<=[" :])\w[\w-]*-value\b/g) ?? []);
const isOfReadme = (name: string) => name === readmeTopic || name === readmeSubject;

const uses = pages().flatMap((page) =>
  blocksOf(page, ["ts", "js", "sh"]).flatMap((block) => namesIn(block).map((name) => ({ page, block, name }))),
);

test("each topic and subject belongs to one page, except those of the README", () => {
  // Brokers also confuse a topic with another one whose name starts with its own.
  const collisions = uses
    .filter(({ name }) => !isOfReadme(name) && name !== readmeDeadLetters)
    .flatMap(({ page, name }) =>
      uses
        .filter((other) => other.page !== page && (name.startsWith(other.name) || other.name.startsWith(name)))
        .map((other) => [`${name} in ${page}`, `${other.name} in ${other.page}`].sort().join(", ")),
    );
  expect([...new Set(collisions)]).toEqual([]);
});

test("only examples that run below use the README's topic and subject", () => {
  const blocks = uses.filter(({ name }) => isOfReadme(name)).map(({ block }) => block);
  expect(blocks).not.toEqual([]);
  expect(blocks.filter((block) => !isRunnable(block)).map(({ name }) => name)).toEqual([]);
});

// This covers the examples that do not run here, or start their own broker.
test("no example turns off the warning about a reliable topic without a subscription", () => {
  const blocks = pages().flatMap((page) => blocksOf(page, ["ts", "js"]));
  expect(blocks.filter(({ code }) => /subscriptions: \[\s*\]/.test(code)).map(({ name }) => name)).toEqual([]);
});

for (const runtime of runtimes) {
  test.concurrent(`the README's programs run on ${runtime}`, async () => {
    await using broker = await startReaderBroker();
    await runPage(broker, readme, runtime);
    await broker.expectNothingLost();
  });
}

for (const page of pages().filter((page) => page !== readme && runnableBlocksOf(page).length > 0)) {
  test.concurrent(`${page} runs after the README, whose programs then still work`, async () => {
    await using broker = await startReaderBroker();
    await runPage(broker, readme);
    await runPage(broker, page);
    await expectReadmeToWork(broker);
    await broker.expectNothingLost();
  });

  if (uses.some((use) => use.page === page && isOfReadme(use.name))) {
    test.concurrent(`${page} runs before the README`, async () => {
      await using broker = await startReaderBroker();
      await runPage(broker, page);
      await expectReadmeToWork(broker);
      await broker.expectNothingLost();
    });
  }
}
