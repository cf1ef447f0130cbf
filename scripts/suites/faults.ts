import type { Asked, Part } from "../asked.ts";
import { suite } from "../report.ts";
import { runtimes, runVitest } from "../vitest.ts";

/** What the embedded broker can be made to do to a client, from each runtime. */
export const faultParts = ({ runtime = runtimes, words }: Asked): Part[] =>
  runtime.flatMap((runtime) =>
    ["socket", "node"].map((transport) => async () => {
      // The rest is the same over both.
      const project = transport === "node" ? "faults-of-the-way" : "faults";
      // The longer run has two files under way, so that both end together.
      const env = { DANUBE_TRANSPORT: transport, VITEST_MAX_WORKERS: transport === "node" ? "1" : "2" };
      return [
        await suite(`faults on ${runtime}, over ${transport}`, () => runVitest(runtime, project, { env, words })),
      ];
    }),
  );

/** What it can be made to answer, which no runtime changes: from one, if no other is asked for. */
export const errorParts = ({ runtime = ["node"], words }: Asked): Part[] => {
  const runs = runtime.map((runtime) => ({ runtime, name: `errors on ${runtime}`, env: {} }));
  if (runtime.includes("node")) {
    runs.push({ runtime: "node", name: "errors on node, over node", env: { DANUBE_TRANSPORT: "node" } });
  }
  return runs.map(({ runtime, name, env }) => async () => [
    await suite(name, () => runVitest(runtime, "errors", { env, words })),
  ]);
};
