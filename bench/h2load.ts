import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { MessageResponseSchema, ProducerService, StreamMessageSchema } from "../gen/danube/danube_api_pb.ts";
import { run } from "../scripts/run.ts";
import type { ConnectOptions } from "../src/entries/main.ts";
import { frameMessage } from "../src/transport/grpc/messages.ts";
import { type PlainMessage, prepareMessage } from "./plain-message.ts";
import type { Measurement, Row } from "./row.ts";
import type { ServerName } from "./servers.ts";

/**
 * The baseline: h2load, an HTTP/2 load generator in C, sends the same SendMessage request over one connection. Returns
 * no rows if h2load is not installed.
 */
export async function h2loadRows(server: ServerName, options: ConnectOptions): Promise<Row[]> {
  const { code } = await run("h2load", ["--version"]);
  function row(inFlight: number): Row {
    // Prepared once, because a new client in every round would deoptimize the code that this client's rows run.
    let prepared: Promise<PlainMessage> | undefined;
    return {
      server,
      name: `h2load, ${inFlight} in flight`,
      inFlight,
      async run(seconds) {
        prepared ??= prepareMessage(options);
        return runH2load(await prepared, { inFlight, until: { seconds } });
      },
    };
  }
  return code === 0 ? [row(1), row(64), row(256)] : [];
}

export interface H2loadOptions {
  inFlight: number;
  until: { seconds: number } | { count: number };
  /** Returns the URL through which h2load reaches the topic's owner. */
  mapUrl?(owner: string): string;
}

export async function runH2load(prepared: PlainMessage, loadOptions: H2loadOptions): Promise<Measurement> {
  const { inFlight, until, mapUrl = (url) => url } = loadOptions;
  const { ownerUrl, message, response } = prepared;
  const url = `${mapUrl(ownerUrl)}/${ProducerService.typeName}/${ProducerService.method.sendMessage.name}`;
  const body = frameMessage(toBinary(StreamMessageSchema, message));
  const responseBytes = frameMessage(toBinary(MessageResponseSchema, response)).length;
  const folder = mkdtempSync(join(tmpdir(), "danube-bench-"));
  try {
    const file = join(folder, "request");
    writeFileSync(file, body);
    const headers = ["-H", "content-type: application/grpc", "-H", "te: trailers"];
    const limitArg = "count" in until ? `-n${until.count}` : `-D${Math.ceil(until.seconds)}`;
    const args = ["-c1", `-m${inFlight}`, limitArg, "-d", file, ...headers];
    // The shell's `times` prints the CPU time of its children.
    const { output } = await run("sh", ["-c", 'h2load "$@" && times', "sh", ...args, url]);
    return parseOutput(output, responseBytes, inFlight);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Parses the output of h2load and the shell. Throws if any request failed. */
function parseOutput(output: string, responseBytes: number, inFlight: number): Measurement {
  const matchNumber = (pattern: RegExp) => Number(pattern.exec(output)?.[1] ?? Number.NaN);
  const done = matchNumber(/, (\d+) done/);
  // h2load prints two decimals, so the duration is more precise than a low rate.
  const reportedRate = matchNumber(/finished in .*, ([\d.]+) req\/s/);
  const perSecond = reportedRate < 100 ? done / matchNumber(/finished in ([\d.]+)s/) || reportedRate : reportedRate;
  const failed = matchNumber(/, (\d+) failed/);
  // h2load sees only the HTTP status, which is 200 even for gRPC errors. Error responses have no body, so count bytes.
  const responses = matchNumber(/\((\d+)\) data/) / responseBytes;
  const cpu = [...output.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
  const cpuSeconds = cpu.reduce((sum, [, minutes, seconds]) => sum + Number(minutes) * 60 + Number(seconds), 0);
  // Some calls in flight at the end receive a response but are not counted as done.
  const isValid = failed === 0 && done > 0 && responses >= done && responses <= done + inFlight;
  if (!isValid || Number.isNaN(perSecond) || cpu.length !== 2) {
    throw new Error(`h2load failed: ${done} done, ${failed} failed, ${responses} successful responses\n${output}`);
  }
  return { perSecond, cpuMicros: (cpuSeconds * 1e6) / done };
}
