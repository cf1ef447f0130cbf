import * as api from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { PrometheusExporter } from "@opentelemetry/exporter-prometheus";
import { MeterProvider } from "@opentelemetry/sdk-metrics";
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  type SpanExporter,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import { connect, type Producer, type Telemetry } from "../src/entries/main.ts";
import { openTelemetry } from "../src/entries/otel.ts";
import { backlogRow } from "./consumer-rows.ts";
import { formatRunInfo, getRunInfo, type RunSettings, runRounds } from "./rounds.ts";
import { measure, type Row } from "./row.ts";
import { type Server, withBroker } from "./servers.ts";
import { median } from "./table.ts";
import { producerFor, sendPatterns } from "./workloads.ts";

/** Spans are created and batched as in production, then discarded. */
const noopExporter: SpanExporter = {
  export: (_, done) => done({ code: 0 }),
  shutdown: async () => {},
};

/** Samples the fraction `sampleRatio` of traces. */
export function createTracerProvider(sampleRatio: number): TracerProvider {
  return new TracerProvider({
    sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(sampleRatio) }),
    spanProcessors: [new BatchSpanProcessor({ exporter: noopExporter })],
  });
}

function createTelemetry(sampleRatio: number): Telemetry {
  const provider = createTracerProvider(sampleRatio);
  const { setSpan, getSpanContext } = api.trace;
  const getTracer = (name: string) => provider.getTracer(name);
  return openTelemetry({ ...api, trace: { getTracer, setSpan, getSpanContext } });
}

/** Sets up everything but the tracer provider. */
export function startOpenTelemetry(): void {
  api.context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  api.propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  api.metrics.setGlobalMeterProvider(
    new MeterProvider({ readers: [new PrometheusExporter({ preventServerStart: true })] }),
  );
}

/** Compares the client's CPU time per message with and without telemetry; see main.ts. */
export async function benchTelemetry({ rounds, seconds, json }: RunSettings & { json: boolean }): Promise<void> {
  startOpenTelemetry();
  const variants: [name: string, telemetry: Telemetry | undefined][] = [
    ["without", undefined],
    ["1 % of the traces recorded", createTelemetry(0.01)],
    ["all traces recorded", createTelemetry(1)],
  ];
  await withBroker(async (server) => {
    const runInfo = { ...getRunInfo({ rounds, seconds }), server: server.description };
    const rows = variants.flatMap(([name, telemetry]) => [
      publishRow(server, name, telemetry),
      consumeRow(server, name, telemetry, seconds),
    ]);
    const measurements = await runRounds(rows, rounds, seconds);
    const result = rows.map(({ name }, i) => ({
      name,
      cpuMicros: median(measurements.map((round) => round[i]?.cpuMicros ?? 0)),
      // Rows of the same kind are two apart, and those without telemetry come first.
      ratio: median(measurements.map((round) => (round[i]?.cpuMicros ?? 0) / (round[i % 2]?.cpuMicros ?? 0))),
    }));
    if (json) {
      console.log(JSON.stringify({ ...runInfo, rows: result }));
      return;
    }
    console.log(formatRunInfo(runInfo));
    console.log("Client CPU time per message, and ratio to the row without telemetry");
    for (const { name, cpuMicros, ratio } of result) {
      console.log(`  ${name.padEnd(44)}${cpuMicros.toFixed(1).padStart(8)} µs  ${ratio.toFixed(2)}`);
    }
  });
}

function publishRow({ name: server, brokers }: Server, name: string, telemetry: Telemetry | undefined): Row {
  const pattern = sendPatterns.find(({ name }) => name === "order none, 64 in flight") as (typeof sendPatterns)[number];
  let producer: Promise<Producer> | undefined;
  return {
    server,
    name: `publish, ${name}`,
    inFlight: pattern.inFlight,
    async run(seconds) {
      producer ??= producerFor(connect({ brokers, telemetry }), pattern);
      return measure(pattern.start(await producer), seconds);
    },
  };
}

function consumeRow(server: Server, name: string, telemetry: Telemetry | undefined, seconds: number): Row {
  const consumption = { name: `consume, ${name}`, partitions: 1, reader: "loop" } as const;
  return backlogRow(server, consumption, seconds, () => connect({ brokers: server.brokers, telemetry }));
}
