import { globSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, test, vi } from "vitest";
import { run } from "../../../scripts/run.ts";
import { DanubeError } from "../../../src/entries/main.ts";
import { blocksOf, codeWith, pages } from "../../support/doc-blocks.ts";
import { createFixture, denied } from "../../support/fixture.ts";

// Recipes must not hide a failure.

test.each([
  { isReadable: true, succeeds: true, copied: 3 },
  { isReadable: false, succeeds: false, copied: 0 },
])("the topic copy succeeds only if it is complete: %j", async ({ isReadable, ...expected }) => {
  const topic = "/default/sales";
  const [{ broker: source }, { broker: target }] = [await createFixture(), await createFixture()];
  await Promise.all([source, target].map((broker) => broker.createTopic(topic)));
  await Promise.all(["a", "b", "c"].map((text) => source.publish(topic, text)));
  if (!isReadable) {
    source.fault({ rpc: "TopicPartitions", ...denied });
  }
  using folder = mkdtempDisposableSync(join(tmpdir(), "copy-"));
  const commands = ["reports --broker other", "> sales.jsonl &&"]
    .map((text) => codeWith("docs/cli.md", text, "sh"))
    .join("\n")
    .replaceAll("other:6650", target.urls.join());
  const env = { CLI: resolve("dist/src/cli/main.js"), DANUBE_URL: source.urls.join() };
  const { code } = await run("bash", ["-c", `danube-js() { node "$CLI" "$@"; }; ${commands}`], {
    cwd: folder.path,
    env,
  });
  expect({ succeeds: code === 0, copied: target.messages(topic).length }).toEqual(expected);
});

test.each([
  [new DanubeError("TIMEOUT", "not sent", { outcome: "not-sent" }), 2],
  [new DanubeError("TIMEOUT", "no response", { outcome: "unknown" }), 1],
  [new DanubeError("SCHEMA_REJECTED", "invalid", { outcome: "not-sent" }), 1],
  [new TypeError("a bug"), 1],
])("the first example of errors.md rethrows %s after %i attempt(s)", async (error, attempts) => {
  const body = codeWith("docs/errors.md", "catch").replace(/^import .*$/m, "");
  const example = new Function("DanubeError", "send", "order", `return (async () => { ${body} })()`);
  const send = vi.fn().mockRejectedValue(error);
  await expect(example(DanubeError, send, {})).rejects.toBe(error);
  expect(send).toHaveBeenCalledTimes(attempts);
});

test("every program whose handler can hang has a handler timeout", () => {
  const blocks = [...pages(), "packages/nestjs/README.md"].flatMap((page) => blocksOf(page, ["ts", "typescript"]));
  const files = globSync("examples/**/*.ts", { exclude: ["**/node_modules"] });
  const services = [...blocks, ...files.map((name) => ({ name, code: readFileSync(name, "utf8") }))].filter(
    ({ code }) =>
      /new DanubeServer\(/.test(code) ||
      (/await \w+\.run\(|= \w+\.run\(/.test(code) && /deadLetter[:,]|\.reply\(/.test(code)),
  );
  expect(services.length).toBeGreaterThan(8);
  const unlimited = services.filter(({ code }) => !code.includes("handlerTimeoutMs"));
  expect(unlimited.map(({ name }) => name)).toEqual([]);
});

test("the manual's roles let services repair cursors and delete a reply subscription, and manage no other topic", async () => {
  const roles = new Map<string, string[]>();
  const bindings: { principal: string; roles: string[]; resource?: string }[] = [];
  const admin = {
    roles: { put: (role: { name: string; permissions: string[] }) => roles.set(role.name, role.permissions) },
    bindings: { put: (binding: never) => bindings.push(binding) },
  };
  await new Function("admin", `return (async () => { ${codeWith("docs/production.md", "bindings.put(")} })()`)(admin);
  const managing = bindings.filter((binding) => binding.roles.some((name) => roles.get(name)?.includes("ManageTopic")));
  const partitionsFor = (principal: string) =>
    [0, 1, 2].map((i) => ({ principal, resource: `/shop/orders-part-${i}` }));
  expect(managing).toMatchObject([
    ...partitionsFor("web"),
    ...partitionsFor("billing"),
    { principal: "web", resource: "/shop/_replies" },
  ]);
});
