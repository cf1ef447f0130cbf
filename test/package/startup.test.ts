// Guards what a short script loads until its first acknowledgement. docs/contributing/profiles.md shows what that costs.

import { isAscii } from "node:buffer";
import { globSync, readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { startBrokerProcess } from "../../scripts/embedded.ts";
import { runOn } from "../../scripts/runtimes.ts";

const chunks = ["core", "sockets", "full", "node"].map((name) => `dist/src/chunks/${name}.js`);
const files = ["dist/src/entries/main.js", "dist/src/lib/node-version.js", ...chunks];

const program = `
  import { registerHooks } from "node:module";
  const loaded = [];
  registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) });
  // Node loads undici when one of these classes is first read.
  for (const name of ["Headers", "Request", "Response"]) {
    Object.defineProperty(globalThis, name, { get: () => void loaded.push(name) });
  }

  const { connect } = await import("@danube-messaging/client");
  const danube = connect({ brokers: process.argv[1], onEvent() {} });
  const { send } = await danube.createProducer({ topic: "/default/startup", dispatch: "reliable" });
  await send("hello");
  console.log(loaded.join("\\n"));
  await danube.close();`;

test("the first send loads six files, but no package or fetch class", async () => {
  await using broker = await startBrokerProcess();
  const { output } = await runOn("node", ["--input-type=module", "--eval", program, ...broker.urls]);

  // Not even node:net is imported, because `import()` fails in an application that is compiled to V8 bytecode.
  const expected = files.map((file) => pathToFileURL(file).href);
  expect(output.trim().split("\n").toSorted()).toEqual(expected.toSorted());
});

test.for(chunks)("%s is ASCII, which V8 reads faster", (file) => {
  expect(isAscii(readFileSync(file))).toBe(true);
});

// Rollup keeps it at the top of a bundle, where it makes Bun garble the application's own strings.
test("no file has Bun's pragma", () => {
  expect(globSync("dist/src/**/*.js").filter((file) => readFileSync(file, "utf8").includes("// @bun"))).toEqual([]);
});
