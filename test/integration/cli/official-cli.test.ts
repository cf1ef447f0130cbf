import { afterEach, expect, test, vi } from "vitest";
import { applyContext, warnOfUnusedContext } from "../../../src/cli/contexts.ts";
import { formatTable } from "../../../src/cli/table.ts";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";
import { folderWith } from "../../support/folder.ts";

vi.setConfig({ testTimeout: 60_000 });
afterEach(() => void vi.unstubAllEnvs());

const contexts = (url: string) =>
  folderWith({
    "contexts.toml": `current = "local"\n\n[contexts.local]\nendpoint = "${url}" # here\n[contexts."eu.prod"]\r\nendpoint = 'http://eu.test:6650'\ntls = true\ntoken = "a#b"\n`,
  });

test("reads saved contexts and DANUBE_ENDPOINT only if --context is set", () => {
  using errorSpy = vi.spyOn(console, "error").mockImplementation(() => {});
  vi.stubEnv("DANUBE_CONFIG_DIR", contexts("http://local.test"))
    .stubEnv("DANUBE_URL", "")
    .stubEnv("DANUBE_ADMIN_URL", "");
  expect(applyContext({ context: "eu.prod" })).toEqual({ broker: ["https://eu.test:6650"], token: "a#b" });
  expect(() => applyContext({ context: "us" })).toThrow("local, eu.prod");
  vi.stubEnv("DANUBE_ENDPOINT", "http://other.test");
  expect([applyContext({}), applyContext({ context: "current" })]).toEqual([{}, { broker: ["http://other.test"] }]);
  [{}, { broker: ["mine"] }].forEach(warnOfUnusedContext);
  expect(errorSpy.mock.calls).toEqual([[expect.stringMatching(/DANUBE_ENDPOINT .* --context current/)]]);
});

test.each(["broker list", "up standalone"])("rejects %s, a command of Danube's own program", async (line) => {
  expect(await run(line.split(" "))).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/^danube: (unknown command|unexpected argument)/),
  });
});

test("wraps a table to the terminal width without dropping content", () => {
  const lines = formatTable(["TOPIC", "BROKERS"], [["t".repeat(70), "1234567890, ".repeat(9)]], 80).split("\n");
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
  expect([/t/g, /1234567890/g].map((part) => lines.join().match(part)?.length)).toEqual([70, 9]);
});

test.each([
  ["an inline table", (url: string) => `[contexts]\ndev = { endpoint = "${url}", tls = false }`],
  ["spaces in a header", (url: string) => `[ contexts . dev ]\nendpoint = "${url}"`],
  ["dotted keys and a byte order mark", (url: string) => `\ufeffcontexts.dev.endpoint = '''${url}'''`],
  [
    "other tables",
    (url: string) => `[[aliases]]\nat = 2026-07-01\n[contexts.dev]\nendpoint = "${url}"\ntags = [\n1,\n]`,
  ],
])("reads a contexts.toml with %s", async (_, toml) => {
  const { broker } = await createFixture();
  const environment = { DANUBE_CONFIG_DIR: folderWith({ "contexts.toml": toml(broker.adminUrl) }) };
  const { code, stderr } = await run(["produce", "/default/t", "-m", "a", "-r", "--context", "dev"], "", environment);
  expect([code, broker.messages("/default/t").length], stderr).toEqual([0, 1]);
});
