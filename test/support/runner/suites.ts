import { globSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import type { ProvidedContext } from "vitest";
import type { TestUserConfig } from "vitest/node";
import { type Runtime, runtimes } from "../../../scripts/runtimes.ts";
import type { Entry, HostName } from "../../runtimes/contract-edge/hosts.ts";
import { realBrokers } from "../real-brokers.ts";
import { mayHaveTags } from "./tagged-files.ts";

/** The parameters of one run of a suite. Its tests read them with `inject("run")`. */
export interface Parameters {
  runtime?: Runtime;
  transport?: "socket" | "node" | "fetch";
  /** The number of embedded brokers. */
  brokers?: number;
  proxy?: "envoy" | "envoy-grpc-web" | "nghttpx" | "caddy" | "nginx" | "haproxy";
  telemetry?: "otel";
  host?: HostName;
  entry?: Entry;
  browser?: "chromium" | "firefox" | "webkit";
  /** The releases of the runtime: the supported ones before the current one. Default: the current one. */
  releases?: "older";
  /** Which tests of each file run, according to their {@link tags}. Default: all. */
  part?: "quick" | "rest";
  /** The run has every `count`th contract case, and similar runs have the others. Default: all. */
  share?: readonly [index: number, count: number];
}

declare module "vitest" {
  interface ProvidedContext {
    run: Parameters;
  }
  interface TaskMeta {
    isInOtherPart?: true;
  }
}

export const tags: NonNullable<TestUserConfig["tags"]> = [
  { name: "slow", description: "`npm test` leaves the test to the extended suite." },
  { name: "sampled", description: "`npm test` runs the first row of the table, and the extended suite the others." },
];

/** One run of a suite, which becomes a vitest project. */
export interface Run extends ProvidedContext {
  /**
   * `npm test` runs `"quick"`, and `npm run check` runs `"static"`. CI leaves `"exhaustive"` to the weekly
   * workflow: further configurations, older runtimes, and the checks of development tools. Default: `"extended"`.
   */
  tier?: "quick" | "static" | "extended" | "exhaustive";
  /** The run is skipped unless this command-line option selects it. */
  onlyWith?: keyof Parameters;
  /** Overrides the suite's stage. */
  stage?: Stage;
  /** Overrides the suite's test files. */
  include?: string[];
  /** Test files to leave to another run. */
  exclude?: string[];
  /** Distinguishes runs that have the same parameters. */
  label?: string;
}

export interface Suite {
  /** Suites of one stage run concurrently, and stages one after another. */
  stage: Stage;
  /** Whether the tests themselves execute on `runtime`. Otherwise they execute on Node, and start it. */
  executesOnRuntime?: true;
  /** Whether `dist/` is built only when a selected test refers to it. Otherwise it is built before the first test. */
  buildsOnDemand?: true;
  /** Options of its vitest projects. */
  test: TestUserConfig & { include: string[]; setupFiles?: string[] };
  /** `npx vitest` runs all files of the suite with the parameters of the first run. */
  runs: Run[];
}

const cores = Math.min(availableParallelism(), 6);

type Stage = "computing" | "sockets" | "tools" | "browsers" | "faults" | "prompt" | "alone";

/** The stages in their order, and how many test files of each run at a time. */
export const workersByStage: Readonly<Record<Stage, number>> = {
  /** More workers than cores would only slow each test down, and each worker warms up its own JIT compiler. */
  computing: cores,
  /** These tests wait for brokers and timers much of the time. */
  sockets: 3 * cores,
  /** These tests wait for downloads and other programs. */
  tools: cores + 2,
  browsers: 2,
  /** These tests mostly wait for timeouts. */
  faults: 4 * cores,
  /** Each file needs a whole core, because its concurrent calls must be answered promptly. */
  prompt: cores,
  alone: 1,
};

const onEachRuntime = (run: Parameters = {}, rest: Omit<Run, "run"> = {}): Run[] =>
  runtimes.map((runtime) => ({ run: { runtime, ...run }, ...rest }));

/** For runs whose results do not depend on the runtime. */
const onNodeByDefault = (run: Parameters = {}): Run[] =>
  runtimes.map((runtime) => ({ run: { runtime, ...run }, ...(runtime !== "node" && { onlyWith: "runtime" }) }));

const singleRun: Run[] = [{ run: {} }];

const weekly = (runs: Run[]): Run[] => runs.map((run) => ({ ...run, tier: "exhaustive" }));

/** The files that fuzz, repeat many seeds or simulate long runs. */
const slowFiles = "**/*.slow.test.ts";
const slowRun = (folder: string): Run => ({ run: {}, label: "slow", include: [`${folder}/${slowFiles}`] });

/** Three runs that together contain each test of a folder once. */
const dividedRuns = (folder: string, overrides: { slow?: Partial<Run>; rest?: Partial<Run> }): Run[] => [
  // First, because `npx vitest` must not select a part.
  { ...slowRun(folder), ...overrides.slow },
  { run: { part: "quick" }, tier: "quick", exclude: [slowFiles] },
  { run: { part: "rest" }, label: "rest", exclude: [slowFiles], ...overrides.rest },
];

/** The other unit files have only quick tests, and need not be loaded twice. */
const taggedUnitFiles = globSync("test/unit/**/*.test.ts")
  .filter((file) => mayHaveTags(readFileSync(file, "utf8")))
  .map((file) => file.replaceAll("\\", "/"));

const cluster = { brokers: 3 } as const;
const standalone = { brokers: 1 } as const;

// The runtime affects the transport, not the protocol. These runs and the proxied ones therefore cover every pair of
// runtime and transport on a cluster, and a standalone broker only on Node.
const contractRuns: Run[] = [
  // In its suite's stage, this run would be the only one of `npm test`, and leave a core idle.
  { run: { runtime: "node", ...cluster }, tier: "quick", stage: "computing" },
  { run: { runtime: "deno", ...cluster } },
  { run: { runtime: "bun", ...cluster } },
  { run: { runtime: "deno", ...cluster, transport: "node", share: [0, 3] } },
  { run: { runtime: "bun", ...cluster, transport: "node", share: [1, 3] } },
  { run: { runtime: "node", ...cluster, transport: "node" }, tier: "exhaustive" },
  // The run with telemetry covers the standalone broker too.
  ...weekly(onNodeByDefault(standalone)),
  ...onNodeByDefault({ ...standalone, telemetry: "otel" }),
];

const overGrpcWeb = { ...cluster, transport: "fetch", proxy: "envoy-grpc-web" } as const;

const proxiedContractRuns: Run[] = [
  // The built-in HTTP/2 implementation is the same on every runtime, and the contract suite covers their sockets.
  ...onNodeByDefault({ ...cluster, proxy: "envoy" }),
  ...(["nghttpx", "caddy", "nginx", "haproxy"] as const).flatMap((proxy, index) =>
    weekly(onNodeByDefault({ ...standalone, proxy, share: [index % 2, 2] })),
  ),
  { run: { runtime: "node", ...cluster, transport: "node", proxy: "envoy", share: [2, 3] } } satisfies Run,
  ...runtimes.map((runtime, index): Run => ({ run: { runtime, ...overGrpcWeb, share: [index, runtimes.length] } })),
].map((run) => ({ ...run, include: ["test/contract/*.test.ts"] }));

const edgeRuns: Run[] = [
  { run: { host: "edge-runtime", entry: "full", ...overGrpcWeb, share: [0, 2] } },
  { run: { host: "edge-runtime", entry: "small", ...overGrpcWeb, share: [1, 2] } },
  { run: { host: "workerd", entry: "full", ...overGrpcWeb, share: [1, 2] } },
  { run: { host: "workerd", entry: "full", ...cluster }, tier: "exhaustive" },
  { run: { host: "workerd", entry: "small", ...cluster } },
  { run: { host: "miniflare", entry: "full", ...standalone } },
];
const edgeHosts: Run[] = (["edge-runtime", "workerd", "miniflare"] as const).map((host) => ({
  run: { host, entry: "full" },
}));

const producerPage = "test/package/examples/producer-page.test.ts";
const coverageTest = "test/package/source-maps.test.ts";
const storedScenarios = "test/simulation/random/stored.slow.test.ts";
const browserContract = "test/runtimes/browser/contract.test.ts";
const browserFailures = "test/runtimes/browser/failures.test.ts";
const webKitTest = "test/runtimes/browser/webkit.test.ts";
/** These faults concern the protocol, whose code is the same on every runtime. */
const protocolFaults = ["test/integration/faults/{accounting,load,malformed-responses,ownership}.test.ts"];
const realSockets = "test/promises/sending/real-sockets.slow.test.ts";
const fakeTime = ["test/support/fake-time.ts"];
/** Simulations allocate many short-lived objects. */
const largeYoungGeneration = ["--min-semi-space-size=64"];

export const suites: Readonly<Record<string, Suite>> = {
  checks: {
    stage: "computing",
    test: { include: ["test/package/checks/*.test.ts"], maxConcurrency: 2 },
    runs: [{ run: {}, tier: "static" }],
  },
  contract: {
    stage: "sockets",
    executesOnRuntime: true,
    test: { include: ["test/contract/*.test.ts"] },
    runs: realBrokers ? onEachRuntime({}, { tier: "quick" }) : contractRuns,
  },
  unit: {
    stage: "computing",
    buildsOnDemand: true,
    test: { include: ["test/unit/**/*.test.ts"], setupFiles: fakeTime },
    runs: dividedRuns("test/unit", { rest: { include: taggedUnitFiles } }),
  },
  simulation: {
    stage: "computing",
    buildsOnDemand: true,
    // Simulated processes have their own module state, so test files can share a worker and its bundles.
    test: {
      include: ["test/simulation/**/*.test.ts"],
      exclude: ["**/lifetime/**"],
      isolate: false,
      execArgv: largeYoungGeneration,
    },
    runs: [
      ...dividedRuns("test/simulation", { slow: { exclude: [storedScenarios] } }),
      // This long file uses the core that the browsers leave idle.
      { run: {}, label: "stored", stage: "browsers", include: [storedScenarios] },
    ],
  },
  lifetime: {
    stage: "computing",
    buildsOnDemand: true,
    test: { include: ["test/simulation/lifetime/*.test.ts"], isolate: false, execArgv: largeYoungGeneration },
    runs: singleRun,
  },
  promises: {
    stage: "computing",
    executesOnRuntime: true,
    buildsOnDemand: true,
    test: {
      include: ["test/promises/**/*.test.ts"],
      isolate: false,
      maxConcurrency: 12,
      execArgv: largeYoungGeneration,
    },
    runs: [
      { run: {}, tier: "quick", exclude: [slowFiles] },
      { ...slowRun("test/promises"), exclude: [realSockets] },
      { run: { transport: "node" }, stage: "prompt", include: [realSockets] },
    ],
  },
  load: {
    stage: "computing",
    test: { include: ["test/stress/load/*.test.ts"], setupFiles: fakeTime },
    runs: singleRun,
  },
  stored: { stage: "computing", test: { include: ["test/stored/*.test.ts"], setupFiles: fakeTime }, runs: singleRun },
  cli: {
    stage: "sockets",
    test: { include: ["test/integration/cli/**/*.test.ts"], setupFiles: fakeTime },
    runs: singleRun,
  },
  shell: { stage: "sockets", test: { include: ["test/integration/shell/*.test.ts"] }, runs: singleRun },
  sweep: {
    stage: "sockets",
    test: { include: ["test/integration/sweep/*.test.ts"], maxConcurrency: 8 },
    runs: onEachRuntime(),
  },
  package: {
    stage: "tools",
    test: { include: ["test/package/*.test.ts"], testTimeout: 600_000, maxConcurrency: 2 },
    runs: [
      { run: {}, exclude: [coverageTest] },
      { run: {}, label: "coverage", include: [coverageTest], tier: "exhaustive" },
    ],
  },
  workers: { stage: "tools", test: { include: ["test/runtimes/workers/*.test.ts"] }, runs: singleRun },
  versions: {
    stage: "tools",
    test: { include: ["test/package/versions/*.test.ts"], maxConcurrency: 4 },
    runs: [...onEachRuntime(), ...weekly(onEachRuntime({ releases: "older" }, { label: "older" }))],
  },
  smoke: {
    stage: "computing",
    test: { include: ["test/runtimes/smoke.test.ts"] },
    runs: onEachRuntime({}, { tier: "quick" }),
  },
  runtimes: {
    stage: "tools",
    test: { include: ["test/runtimes/*.test.ts"], exclude: ["**/smoke.test.ts"] },
    runs: onEachRuntime(),
  },
  examples: {
    stage: "tools",
    test: { include: ["test/package/examples/*.test.ts", "packages/*/*.test.ts"] },
    runs: [{ run: {}, exclude: [producerPage] }, ...onEachRuntime({}, { include: [producerPage] })],
  },
  docs: { stage: "tools", test: { include: ["test/package/docs/*.test.ts"], maxConcurrency: 2 }, runs: singleRun },
  proxies: {
    stage: "sockets",
    executesOnRuntime: true,
    test: { include: ["test/interop/proxies/*.test.ts"] },
    runs: [...onEachRuntime({ proxy: "envoy" }), ...weekly(onEachRuntime()), ...proxiedContractRuns],
  },
  browser: {
    stage: "tools",
    test: { include: ["test/runtimes/browser/*.test.ts"] },
    runs: [
      { run: { browser: "chromium" }, exclude: [webKitTest, browserContract, browserFailures] },
      // Many concurrent calls, and Firefox under Playwright, need a core of their own.
      {
        run: { browser: "chromium", share: [0, 2] },
        label: "concurrent",
        stage: "browsers",
        include: [browserContract, browserFailures],
      },
      // In the framework examples, the client runs on the server.
      { run: { browser: "firefox", share: [1, 2] }, stage: "browsers", exclude: [webKitTest, "**/frameworks.test.ts"] },
      { run: { browser: "webkit" }, include: [webKitTest], tier: "exhaustive" },
    ],
  },
  wasm: { stage: "tools", test: { include: ["test/runtimes/wasm/*.test.ts"] }, runs: weekly(singleRun) },
  "contract-edge": {
    stage: "sockets",
    test: { include: ["test/runtimes/contract-edge/*.test.ts"] },
    runs: realBrokers ? edgeHosts : edgeRuns,
  },
  interop: {
    stage: "tools",
    executesOnRuntime: true,
    test: {
      include: ["test/interop/*.test.ts"],
      setupFiles: fakeTime,
      // A runtime reads the CAs for `fetch` when it starts.
      env: { NODE_EXTRA_CA_CERTS: "test/support/certs/ca.pem", DENO_CERT: "test/support/certs/ca.pem" },
    },
    runs: onNodeByDefault(),
  },
  conformance: {
    stage: "alone",
    test: { include: ["test/interop/conformance/*.test.ts"], testTimeout: 240_000 },
    runs: weekly([
      ...onEachRuntime({ transport: "socket" }),
      ...onEachRuntime({ transport: "node" }, { onlyWith: "transport" }),
    ]),
  },
  faults: {
    stage: "faults",
    executesOnRuntime: true,
    test: { include: ["test/integration/faults/*.test.ts"], testTimeout: 60_000 },
    runs: [
      { run: { runtime: "node", transport: "socket" } },
      ...(["deno", "bun"] as const).flatMap((runtime): Run[] => [
        { run: { runtime, transport: "socket" }, exclude: protocolFaults },
        { run: { runtime, transport: "socket" }, include: protocolFaults, label: "protocol", tier: "exhaustive" },
      ]),
      // The other files do not depend on the transport. The contract suite covers this transport on Deno and Bun.
      ...onNodeByDefault({ transport: "node" }).map((run) => ({
        ...run,
        include: ["test/integration/faults/{accounting,payloads,recovery,silence,streams}.test.ts"],
      })),
    ],
  },
  errors: {
    stage: "prompt",
    executesOnRuntime: true,
    test: { include: ["test/contract/errors/*.test.ts"], maxConcurrency: 16 },
    runs: [...onNodeByDefault(), { run: { runtime: "node", transport: "node" }, tier: "exhaustive" }],
  },
  // Runs alone, because its fault-free phase is only free of faults if no call times out.
  soak: { stage: "alone", test: { include: ["test/stress/soak/*.test.ts"], testTimeout: 330_000 }, runs: singleRun },
};
