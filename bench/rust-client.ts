import type { TransportName } from "../src/entries/main.ts";
import { cargoBuild, runAndParse } from "./cargo.ts";
import { clientRows } from "./client-rows.ts";
import { formatRunInfo, getRunInfo, type RunSettings, runRounds } from "./rounds.ts";
import type { Measurement, Row } from "./row.ts";
import { type Server, withBroker } from "./servers.ts";
import { formatInteger, ratiosOf } from "./table.ts";
import { payload } from "./workloads.ts";

export interface RustComparisonOptions extends RunSettings {
  transports: readonly TransportName[];
  /** Selects comparisons by the name of our row. */
  rows: RegExp;
  json: boolean;
}

/** One of our rows and its equivalent for the Rust client. */
interface Pair {
  ours: Row;
  theirs: Row;
}

/** Compares this client with the Rust client, round by round. Returns whether the Rust client was available. */
export async function compareWithRust(options: RustComparisonOptions): Promise<boolean> {
  const program = await cargoBuild("rust-client", ["rust-client"]);
  if ("missing" in program) {
    console.error(`Rust client: not run: ${program.missing}`);
    return false;
  }
  await withBroker((server) => compare(createPairs(server, program.path, options), server, options));
  return true;
}

async function compare(pairs: readonly Pair[], server: Server, options: RustComparisonOptions): Promise<void> {
  const { rounds, seconds, json } = options;
  const rows = [...new Set(pairs.flatMap(({ ours, theirs }) => [ours, theirs]))];
  const measurementOf = (row: Row, measurements: readonly Measurement[]) =>
    measurements[rows.indexOf(row)] as Measurement;
  const runInfo = { ...getRunInfo(options), server: server.description };
  const log = (line: string) => json || console.log(line);
  log(formatRunInfo(runInfo));
  let round = 0;
  const results = await runRounds(rows, rounds, seconds, (measurements) => {
    round++;
    for (const { ours, theirs } of pairs) {
      const [ourResult, theirResult] = [measurementOf(ours, measurements), measurementOf(theirs, measurements)];
      log(
        `round ${round}: ${formatResult(ours, ourResult)}; ${formatResult(theirs, theirResult)}; ${formatRatio(ratiosOf([ourResult], [theirResult]))}`,
      );
    }
  });
  const result = pairs.map(({ ours, theirs }) => {
    const samples = {
      ours: results.map((measurements) => measurementOf(ours, measurements)),
      theirs: results.map((measurements) => measurementOf(theirs, measurements)),
    };
    return { ours: ours.name, theirs: theirs.name, ...ratiosOf(samples.ours, samples.theirs), rounds: samples };
  });
  for (const { ours, theirs, ...medians } of result) {
    log(`median of ${rounds} rounds: "${ours}" vs. "${theirs}": ${formatRatio(medians)}`);
  }
  if (json) {
    console.log(JSON.stringify({ ...runInfo, pairs: result }));
  }
}

function createPairs(server: Server, path: string, { transports, rows }: RustComparisonOptions): Pair[] {
  const [url = ""] = server.brokers;
  const createRustRow = (name: string, producers: number): Row => ({
    server: server.name,
    name: `rust client, ${name}`,
    inFlight: producers,
    run: (seconds) => runAndParse(path, ["rate", url, String(producers), String(seconds), String(payload.length)]),
  });
  const [concurrent, sequential] = [createRustRow("64 producers", 64), createRustRow("each awaited", 1)];
  return transports.flatMap((transport) =>
    clientRows(server.name, { brokers: server.brokers, transport })
      .filter(({ name }) => rows.test(name))
      .flatMap((ours) => {
        const rustRow = { "order none, 64 in flight": concurrent, "each awaited": sequential }[
          ours.name.split(": ")[1] ?? ""
        ];
        return rustRow ? [{ ours, theirs: rustRow }] : [];
      }),
  );
}

function formatResult({ name }: Row, { perSecond, cpuMicros }: Measurement): string {
  return `${name} ${formatInteger(perSecond)} msg/s (${formatInteger(cpuMicros)} µs)`;
}

function formatRatio({ perSecond, cpuMicros }: Measurement): string {
  return `ratio ${perSecond.toFixed(2)} (CPU ${cpuMicros.toFixed(2)})`;
}
