import { afterEach, expect, test, vi } from "vitest";
import { hintAtContext, withContext } from "../../../src/cli/contexts.ts";
import { table } from "../../../src/cli/table.ts";
import { run } from "../support/command.ts";
import { folderWith } from "../support/folder.ts";

vi.setConfig({ testTimeout: 60_000 });
afterEach(() => void vi.unstubAllEnvs());

const contexts = (url: string) =>
  folderWith({
    "contexts.toml": `current = "local"\n\n[contexts.local]\nendpoint = "${url}" # here\n[contexts."eu.prod"]\r\nendpoint = 'http://eu.test:6650'\ntls = true\ntoken = "a#b"\n`,
  });

test("contexts and DANUBE_ENDPOINT count when they are asked for, and are hinted at otherwise", () => {
  using told = vi.spyOn(console, "error").mockImplementation(() => {});
  vi.stubEnv("DANUBE_CONFIG_DIR", contexts("http://local.test"))
    .stubEnv("DANUBE_URL", "")
    .stubEnv("DANUBE_ADMIN_URL", "");
  expect(withContext({ context: "eu.prod" })).toEqual({ broker: ["https://eu.test:6650"], token: "a#b" });
  expect(() => withContext({ context: "us" })).toThrow("local, eu.prod");
  vi.stubEnv("DANUBE_ENDPOINT", "http://other.test");
  expect([withContext({}), withContext({ context: "current" })]).toEqual([{}, { broker: ["http://other.test"] }]);
  [{}, { broker: ["mine"] }].forEach(hintAtContext);
  expect(told.mock.calls).toEqual([[expect.stringMatching(/DANUBE_ENDPOINT .* --context current/)]]);
});

test.each(["broker list", "up standalone"])("%s is the other program's", async (line) => {
  expect(await run(line.split(" "))).toMatchObject({ code: 2, stderr: expect.stringContaining("the other program") });
});

test("a table fits the screen, and loses nothing", () => {
  const lines = table(["TOPIC", "BROKERS"], [["t".repeat(70), "1234567890, ".repeat(9)]], 80).split("\n");
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
  expect([/t/g, /1234567890/g].map((part) => lines.join().match(part)?.length)).toEqual([70, 9]);
});
