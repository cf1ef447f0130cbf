import process from "node:process";
import { expect, test, vi } from "vitest";
import { broker } from "../../../src/cli/broker.ts";
import { startUnrecordedBroker } from "../../../src/testing/start.ts";

// A real start would bind the default ports, which other processes may be using.
vi.mock("../../../src/testing/start.ts");

test.each<[string, string[], (number | undefined)[]]>([
  ["50051 for Danube 0.15", ["--generation", "0.15"], [50_051]],
  ["a free port if --port is set", ["--generation", "0.15", "--port", "0"], [undefined]],
  ["the value of --admin-port", ["--admin-port", "0"], [0]],
  ["the client port by default", [], [undefined]],
])("the admin port is %s", async (_, args, expected) => {
  const log = vi.spyOn(console, "log").mockImplementation(() => {});
  const start = vi.mocked(startUnrecordedBroker).mockReset();
  const running = { urls: ["http://a"], adminUrl: "http://b", close: async () => {} };
  start.mockResolvedValue(running as unknown as Awaited<ReturnType<typeof startUnrecordedBroker>>);
  const ended = broker.run(args);
  await expect.poll(() => log).toHaveBeenCalled();
  process.emit("SIGINT");
  expect(await ended).toBe(0);
  expect(start.mock.calls.map(([options]) => options?.adminPort)).toEqual(expected);
  expect(log.mock.calls).toEqual([["embedded broker at http://a; press Ctrl-C to stop\nadmin API at http://b"]]);
  log.mockRestore();
});

test("falls back to a free admin port when 50051 is in use", async () => {
  const start = vi.mocked(startUnrecordedBroker).mockReset();
  start.mockRejectedValue(new Error("taken"));
  await expect(broker.run(["--generation", "0.15"])).rejects.toThrow("taken");
  expect(start.mock.calls.map(([options]) => options?.adminPort)).toEqual([50_051, undefined]);
});
