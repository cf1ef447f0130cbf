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
import { consumerRow } from "./consumer-rows.ts";
import { type Feeder, withFeeder } from "./feed.ts";
import { producerFor, ways } from "./loads.ts";
import { inTurn, type Setting, setting, settingLine } from "./rounds.ts";
import { measure, type Row } from "./row.ts";
import { type Server, withBroker } from "./servers.ts";
import { median } from "./table.ts";

/** Spans are created and batched as in production, then discarded. */
const nowhere: SpanExporter = {
  export: (_, done) => done({ code: 0 }),
  shutdown: async () => {},
};

/** Creates telemetry with the OpenTelemetry SDK, sampling the fraction `share` of traces. */
function recording(share: number): Telemetry {
  const provider = new TracerProvider({
    sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(share) }),
    spanProcessors: [new BatchSpanProcessor({ exporter: nowhere })],
  });
  const { setSpan, getSpanContext } = api.trace;
  const getTracer = (name: string) => provider.getTracer(name);
  return openTelemetry({ ...api, trace: { getTracer, setSpan, getSpanContext } });
}

/** Compares the client's CPU time per message with and without telemetry; see main.ts. */
export async function telemetry({ rounds, seconds, json }: Setting & { json: boolean }): Promise<void> {
  api.context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  api.propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  api.metrics.setGlobalMeterProvider(
    new MeterProvider({ readers: [new PrometheusExporter({ preventServerStart: true })] }),
  );
  const kinds: [name: string, telemetry: Telemetry | undefined][] = [
    ["without", undefined],
    ["1 % of the traces recorded", recording(0.01)],
    ["all traces recorded", recording(1)],
  ];
  await withBroker((server) =>
    withFeeder(server.brokers, async (feeder) => {
      const told = { ...setting({ rounds, seconds }), server: server.what };
      const rows = kinds.flatMap(([name, one]) => [
        publishing(server, name, one),
        consuming(server, name, one, feeder),
      ]);
      const figures = await inTurn(rows, rounds, seconds);
      const result = rows.map(({ name }, i) => ({
        name,
        cpuMicros: median(figures.map((round) => round[i]?.cpuMicros ?? 0)),
        // Rows of the same kind are two apart, and those without telemetry come first.
        ratio: median(figures.map((round) => (round[i]?.cpuMicros ?? 0) / (round[i % 2]?.cpuMicros ?? 0))),
      }));
      if (json) {
        console.log(JSON.stringify({ ...told, rows: result }));
        return;
      }
      console.log(settingLine(told));
      console.log("Client CPU time per message, and ratio to the row without telemetry");
      for (const { name, cpuMicros, ratio } of result) {
        console.log(`  ${name.padEnd(44)}${cpuMicros.toFixed(1).padStart(8)} µs  ${ratio.toFixed(2)}`);
      }
    }),
  );
}

function publishing({ name: server, brokers }: Server, name: string, watching: Telemetry | undefined): Row {
  const way = ways.find(({ name }) => name === "order none, 64 in flight") as (typeof ways)[number];
  let producer: Promise<Producer> | undefined;
  return {
    server,
    name: `publish, ${name}`,
    inFlight: way.inFlight,
    async run(seconds) {
      producer ??= producerFor(connect({ brokers, telemetry: watching }), way);
      return measure(way.begin(await producer), seconds);
    },
  };
}

const consuming = (server: Server, name: string, watching: Telemetry | undefined, feeder: Feeder): Row =>
  consumerRow(server, `consume, ${name}`, feeder, 1, () => connect({ brokers: server.brokers, telemetry: watching }));
