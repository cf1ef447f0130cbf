import type { Version } from "../../src/protocol/features.ts";
import { type BrokerGeneration, versionOf } from "../../src/testing/generations.ts";
import { freePort, startEnvoy, startGrpcWebEnvoy, startNghttpx } from "../../test/interop/programs.ts";
import type { Asked, Part } from "../asked.ts";
import { withEmbedded } from "../embedded.ts";
import type { Program } from "../programs.ts";
import { needing, type Result, suite } from "../report.ts";
import { type Runtime, runtimes, runVitest, titles } from "../vitest.ts";

/** Embedded brokers, and the way to them. */
export interface Embedded {
  generation: BrokerGeneration;
  brokers: number;
  /** How calls are carried. Default: by the client's own choice. */
  transport?: "node" | "fetch";
  /** A proxy that clients are told to go through. */
  behind?: Proxy;
}

/** With the runtimes that the suite runs on them from. */
interface Plan extends Embedded {
  runtimes: readonly Runtime[];
}

type Proxy = "Envoy" | "Envoy with gRPC-Web" | "nghttpx";

const proxies: Readonly<Record<Proxy, (port: number, urls: string[]) => Promise<{ end(): Promise<void> }>>> = {
  Envoy: startEnvoy,
  "Envoy with gRPC-Web": (port, urls) => startGrpcWebEnvoy(port, urls, { everyCall: true }),
  // Which knows one broker only.
  nghttpx: (port, urls) => startNghttpx(port, urls[0] as string),
};

/** The program that a proxy is. */
const programs: Record<Proxy, Program> = {
  Envoy: "Envoy",
  "Envoy with gRPC-Web": "Envoy",
  nghttpx: "nghttpx",
};

const usual: readonly Plan[] = [
  { generation: "0.15", brokers: 1, runtimes },
  { generation: "0.15", brokers: 3, runtimes },
  { generation: "0.15", brokers: 3, runtimes, transport: "node" },
  { generation: "0.15", brokers: 3, runtimes, behind: "Envoy" },
  { generation: "0.15", brokers: 3, runtimes: ["node"], transport: "node", behind: "Envoy" },
  { generation: "0.15", brokers: 3, runtimes, transport: "fetch", behind: "Envoy with gRPC-Web" },
  { generation: "0.15", brokers: 1, runtimes, behind: "nghttpx" },
];

// Runtimes differ in how they carry calls, which no generation changes much: the oldest and the newest are tried from all.
// Old brokers are always clusters. Their runs are short and come last, so that all lanes end together.
const others: readonly Plan[] = [
  { generation: "0.19", brokers: 3, runtimes },
  { generation: "0.17", brokers: 1, runtimes: ["node"] },
  { generation: "0.4", brokers: 3, runtimes },
  { generation: "0.5", brokers: 3, runtimes: ["node"] },
  { generation: "0.6", brokers: 3, runtimes: ["node"] },
  { generation: "0.7", brokers: 3, runtimes: ["node"] },
];

/** The contract suite from each runtime, on the brokers of DANUBE_URL or on embedded ones of every generation. */
export const contractParts = ({ runtime: chosen = runtimes, generation: generations }: Asked): Part[] => {
  const given = process.env["DANUBE_URL"];
  if (given) {
    const env = { DANUBE_URL: given, DANUBE_BROKER: "real" };
    return [() => onBrokers(chosen, generations?.[0] ?? "0.15", `brokers at ${given}`, env)];
  }
  return [...usual, ...others]
    .filter(({ generation }) => generations?.includes(generation) ?? true)
    .flatMap((plan) => {
      // A generation that was asked for runs on all runtimes that were.
      const from = chosen.filter((runtime) => generations !== undefined || plan.runtimes.includes(runtime));
      return from.map((one) => () => onEmbedded(plan, (what, env) => onBrokers([one], plan.generation, what, env)));
    });
};

/** Suites on brokers, which are told in words and by the environment. */
export type OnBrokers = (what: string, env: Record<string, string>) => Promise<Result[]>;

/** Starts embedded brokers, and the proxy that they are behind. */
export async function onEmbedded(embedded: Embedded, onBrokers: OnBrokers): Promise<Result[]> {
  const { generation, brokers, transport, behind } = embedded;
  const which = brokers === 1 ? "1 broker" : `${brokers} brokers`;
  const what = [which, behind && `behind ${behind}`, transport && `over ${transport}`].filter(Boolean).join(", ");
  // What holds on brokers with the faults of real ones is to hold without them, too.
  const options = { generation, isFaulty: brokers > 1 };
  const onThese = (brokerUrls: string[], adminUrl: string, urls = brokerUrls) =>
    onBrokers(what, {
      DANUBE_URL: urls.join(","),
      DANUBE_BROKER_URLS: brokerUrls.join(","),
      DANUBE_ADMIN_URL: adminUrl,
      DANUBE_BROKER: "embedded",
      ...(transport && { DANUBE_TRANSPORT: transport }),
    });
  if (!behind) {
    return withEmbedded(brokers, (urls, adminUrl) => onThese(urls, adminUrl), options);
  }
  return needing(`contract, ${what}`, programs[behind], async () => {
    const port = await freePort();
    const url = `http://127.0.0.1:${port}`;
    const throughProxy = async (urls: string[], adminUrl: string) => {
      const proxy = await proxies[behind](port, urls);
      return onThese(urls, adminUrl, [url]).finally(proxy.end);
    };
    return withEmbedded(brokers, throughProxy, { ...options, connectUrl: url });
  });
}

async function onBrokers(
  from: readonly Runtime[],
  generation: BrokerGeneration,
  what: string,
  env: Record<string, string>,
): Promise<Result[]> {
  const { version, expected, all } = await casesOf(generation, "all");
  const results: Result[] = [];
  for (const runtime of from) {
    const name = `contract on ${runtime}, Danube ${version}, ${what}, ${expected.length} of ${all} cases`;
    const options = { env: { ...env, DANUBE_GENERATION: generation }, expected };
    // The table is of what everybody can run again.
    const cell = env["DANUBE_BROKER"] === "embedded" && {
      cell: { what: contractRow(version, what), runtime: titles[runtime], passed: expected.length },
    };
    const counts = () => runVitest(runtime, "contract", options);
    results.push(await suite(name, async () => ({ ...(await counts()), ...cell })));
  }
  return results;
}

/** How the table of test results calls it. */
export function contractRow(version: Version, what: string): string {
  return `Contract, Danube ${version}, ${what}`;
}

/** The cases that brokers of a generation are asked, by their names: all, or those for every runtime. */
export async function casesOf(
  generation: BrokerGeneration,
  which: "all" | "everywhere" = "everywhere",
): Promise<{ version: Version; expected: string[]; all: number }> {
  // By its name, as a user would; dist/ is there by now.
  const { allCases, everywhereCases } = await import("../../test/contract/all-cases.ts");
  const { casesFor } = await import("../../test/contract/world.ts");
  const version = versionOf(generation);
  const cases = which === "all" ? allCases : everywhereCases;
  return { version, expected: casesFor(cases, version).map(({ name }) => name), all: cases.length };
}
