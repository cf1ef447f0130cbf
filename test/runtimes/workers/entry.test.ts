import { startBroker } from "@danube-messaging/client/testing";
import { build } from "esbuild";
import { expect, onTestFinished, test } from "vitest";
import { optionsFor } from "../../support/bundle.ts";
import { blocksOf, docsBroker } from "../../support/doc-blocks.ts";
import { bundle, serveWorker } from "./workerd.ts";

test("the package resolves to the full client in a Worker", async () => {
  const { files, imports } = await bundle("publisher.ts");
  const entries = files.filter((file) => file.includes("dist/src/entries/"));
  expect(entries.map((file) => file.split("/").at(-1))).toEqual(["edge-full.js"]);
  expect(files.filter((file) => /connect-node|node\.js$/.test(file))).toEqual([]);
  // Miniflare 4 and earlier reject an import that the bundler could not reduce to a literal.
  expect(imports.toSorted()).toEqual(["cloudflare:sockets", "cloudflare:workers"]);
});

/** Starts a Worker whose handler is a program of the README. */
async function readmeWorker(program: string, brokers: string) {
  const lines = program.replace(docsBroker, brokers).trim().split("\n");
  const body = lines.filter((line) => !line.startsWith("import "));
  const contents = `${lines.filter((line) => line.startsWith("import ")).join("\n")}
    export default {
      async fetch() {
        const logged = [];
        const console = { log: (...values) => logged.push(...values) };
        ${body.join("\n")}
        return Response.json(logged);
      },
    };`;
  const { outputFiles } = await build({ ...optionsFor("workerd"), stdin: { contents, resolveDir: "." } });
  const worker = await serveWorker(outputFiles[0]?.text ?? "");
  onTestFinished(worker.close);
  return worker;
}

test("the README's publisher and consumer run in Workers", async () => {
  await using broker = await startBroker();
  const [publisher = "", consumer = ""] = blocksOf("README.md").map(({ code }) => code);
  const publishing = await readmeWorker(publisher, broker.urls.join());
  expect(await publishing.request({})).toEqual([expect.stringMatching(/^stored in partition [0-2]$/)]);
  const consuming = await readmeWorker(consumer.replace(/console\.log.*/, "$& billing.stop();"), broker.urls.join());
  expect(await consuming.request({})).toEqual([{ id: "o-1", total: 12 }]);
});
