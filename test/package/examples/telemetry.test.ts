import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { json } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startBroker } from "../../../src/entries/testing.ts";
import { installInto, runOrThrow, startProgram, supervised } from "../../support/example-project.ts";
import { freePort } from "../../support/external-programs.ts";
import { createFixture } from "../../support/fixture.ts";
import { realBrokers } from "../../support/real-brokers.ts";
import { type Brokers, startBrokers } from "./brokers.ts";

// Tests examples/telemetry by checking what the OpenTelemetry SDK exports from its two processes.

interface Span {
  traceId: string;
  spanId: string;
  parentSpanId?: string;
  name: string;
}

/** The JSON body of an OTLP trace export request. */
interface TraceRequest {
  resourceSpans: {
    resource: { attributes: { key: string; value: { stringValue?: string } }[] };
    scopeSpans: { spans: Span[] }[];
  }[];
}

/** The exported spans, each with its service name. */
const received: [service: string | undefined, Span][] = [];
const receiver = createServer(async (request, response) => {
  const { resourceSpans = [] } = (await json(request)) as Partial<TraceRequest>;
  for (const { resource, scopeSpans } of resourceSpans) {
    const name = resource.attributes.find(({ key }) => key === "service.name")?.value.stringValue;
    received.push(...scopeSpans.flatMap(({ spans }) => spans.map((span): [typeof name, Span] => [name, span])));
  }
  response.setHeader("content-type", "application/json").end("{}");
});

let brokers: Brokers;
let endpoint: string;
const folder = mkdtempSync(join(tmpdir(), "danube-telemetry-"));

beforeAll(async () => {
  await installInto(folder, "telemetry", ["."]);
  brokers = await startBrokers();
  const port = await freePort();
  receiver.listen(port, "127.0.0.1");
  await once(receiver, "listening");
  endpoint = `http://127.0.0.1:${port}`;
});

afterAll(async () => {
  receiver.close();
  await brokers.close();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

function start(file: string, settings: Record<string, string> = {}) {
  const env = {
    ...process.env,
    DANUBE_URL: String(brokers.urls[0]),
    OTEL_EXPORTER_OTLP_ENDPOINT: endpoint,
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
    OTEL_BSP_SCHEDULE_DELAY: "100",
    OTEL_METRICS_EXPORTER: "none",
    OTEL_LOGS_EXPORTER: "none",
    ...settings,
  };
  const child = spawn(process.execPath, [file], { cwd: folder, env });
  const program = { output: "", child, ended: once(child, "close") };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk) => {
      program.output += chunk;
    });
  }
  return program;
}

test("the example compiles", async () => {
  const options = [
    "--ignoreConfig",
    "--noEmit",
    "--strict",
    "--skipLibCheck",
    "--types",
    "node",
    "--module",
    "nodenext",
  ];
  await runOrThrow("tsc", [...options, "service.ts", "order.ts"], folder);
});

const withoutSdk = { PORT: "0", OTEL_SDK_DISABLED: "true" };

test("the service exits after a failure under a process manager", async () => {
  await using broker = await startBroker({ tokens: ["valid-token"] });
  const service = startProgram(supervised("./service.ts"), { DANUBE_URL: broker.urls[0], ...withoutSdk }, folder);
  expect(await service.ended).toEqual([1, null]);
  expect(service.output).toContain("UNAUTHENTICATED");
});

test("the service handles a binary order, and gives an order that it handles twice the same invoice ID", async () => {
  const { broker, danube } = await createFixture();
  const topic = "/default/traced-orders";
  const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "billing", type: "exclusive" }] });
  for (const order of [Uint8Array.of(0, 255), "tea"]) {
    await send(order, { deduplicationId: "o-1" });
    const service = startProgram(["service.ts"], { DANUBE_URL: broker.urls[0], ...withoutSdk }, folder);
    await broker.acknowledged(topic, "billing", 30_000);
    await service.kill("SIGTERM");
  }
  const ids = broker
    .messages("/default/traced-invoices")
    .map(({ attributes }) => attributes["x-application-deduplication-id"]);
  expect(ids).toEqual(Array(2).fill(expect.stringMatching(/ invoice-o-1$/)));
});

test("the service exits cleanly at Ctrl-C if its collector is unreachable", async ({ onTestFinished }) => {
  // On the shared brokers, an unacknowledged order would change the counts of the next test.
  const { urls, close } = await startBrokers();
  onTestFinished(close);
  const target = { DANUBE_URL: String(urls[0]) };
  const service = start("service.ts", {
    ...target,
    PORT: String(await freePort()),
    OTEL_METRICS_EXPORTER: "otlp",
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${await freePort()}`,
    OTEL_EXPORTER_OTLP_TIMEOUT: "500",
    OTEL_BSP_SCHEDULE_DELAY: "600000",
  });
  onTestFinished(() => void service.child.kill("SIGKILL"));
  await expect.poll(() => service.output).toContain("waiting for orders");
  await start("order.ts", target).ended;
  service.child.kill("SIGINT");
  expect(await service.ended, service.output).toEqual([0, null]);
  expect(service.output).toContain("cannot export telemetry");
});

test("records a single trace across two services", async () => {
  const [port, metricsPort] = [await freePort(), await freePort()];
  const service = start("service.ts", {
    PORT: String(port),
    OTEL_METRICS_EXPORTER: "prometheus",
    OTEL_EXPORTER_PROMETHEUS_PORT: String(metricsPort),
  });
  try {
    await expect.poll(() => service.output, { timeout: 20_000 }).toContain("waiting for orders");
    const order = start("order.ts");
    expect(await order.ended, order.output).toEqual([0, null]);
    const [, traceId] = /in trace (\w{32})/.exec(order.output) ?? [];
    const trace = () => received.filter(([, span]) => span.traceId === traceId);
    await expect.poll(() => trace().length, { timeout: 20_000 }).toBe(5);

    // Compare the parent > child pairs of the trace.
    const names = new Map(trace().map(([, { spanId, name }]) => [spanId, name]));
    expect(
      new Set(trace().map(([at, { name, parentSpanId = "" }]) => `${at}: ${names.get(parentSpanId)} > ${name}`)),
    ).toEqual(
      new Set([
        "shop: undefined > a customer orders",
        "shop: a customer orders > send /default/traced-orders",
        "billing: send /default/traced-orders > process /default/traced-orders",
        "billing: process /default/traced-orders > send /default/traced-invoices",
        "billing: process /default/traced-orders > ack /default/traced-orders",
      ]),
    );

    const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
    for (const name of ["sent", "consumed"]) {
      expect(metrics).toMatch(new RegExp(`^messaging_client_${name}_messages_total\\{.*\\} 1\\b`, "m"));
    }
    const health = await fetch(`http://127.0.0.1:${port}/health`);
    expect([health.status, await health.json()]).toEqual([200, { ready: true, live: true, reasons: [] }]);
    if (!realBrokers) {
      await brokers.close();
      const fetchHealth = async () => (await fetch(`http://127.0.0.1:${port}/health`)).json();
      await expect.poll(fetchHealth, { timeout: 20_000 }).toMatchObject({ ready: false, live: true });
      expect((await fetch(`http://127.0.0.1:${port}/live`)).status).toBe(200);
    }
    service.child.kill("SIGTERM");
    expect(await service.ended, service.output).toEqual([0, null]);
  } finally {
    service.child.kill("SIGKILL");
  }
});
