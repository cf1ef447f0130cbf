import { readFileSync } from "node:fs";
import * as api from "@opentelemetry/api";
import { beforeAll, expect, test } from "vitest";
import { connect, type Danube } from "../../../src/entries/main.ts";
import { openTelemetry } from "../../../src/entries/otel.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { startSdk } from "./sdk.ts";

// Checks that examples/telemetry/grafana.json queries only metrics and labels that are exported.

interface Query {
  expr: string;
  legendFormat: string;
}
const { panels } = JSON.parse(readFileSync("examples/telemetry/grafana.json", "utf8")) as {
  panels: { title: string; targets: Query[] }[];
};

/** Labels that Prometheus adds when scraping. */
const added = ["job", "instance"];

interface Series {
  name: string;
  labels: Map<string, string>;
}
let exported: Series[];

const labelsIn = (text: string) =>
  new Map([...text.matchAll(/(\w+)="((?:\\.|[^"\\])*)"/g)].map(([, name = "", value = ""]) => [name, value]));

beforeAll(async () => {
  const sdk = startSdk();
  await using broker = await startBroker();
  const topic = "/default/dashboard";
  const telemetry = openTelemetry(api);
  // A real stall would take too long.
  const stalls = [{ code: "RUN_FAILED" as const, topic, subscription: "billing", message: "" }];
  const instrument = (client: Danube) =>
    telemetry.instrument({ ...client, status: () => ({ ...client.status(), stalls }) });
  await using danube = connect({
    brokers: broker.urls,
    telemetry: { ...telemetry, instrument },
  });
  const orders = await danube.subscribe({ topic, subscription: "billing", create: { dispatch: "reliable" } });
  const { send } = await danube.createProducer({ topic });
  await send("a");
  await expect(send("x".repeat(5_000_000))).rejects.toThrow();
  await orders.run(() => {}, { limit: 1 });
  await orders.flush();
  exported = [...(await sdk.exported()).matchAll(/^(\w+)\{(.*)\} \S+/gm)].map(([, name = "", labels = ""]) => ({
    name,
    labels: labelsIn(labels),
  }));
});

/** Returns the series that match a selector. A dashboard variable matches any value of its label. */
function find(name: string, matchers: string): Series[] {
  const labelMatchers = [...matchers.matchAll(/(\w+)(=~|!=|=)"([^"]*)"/g)].filter(
    ([, label = ""]) => !added.includes(label),
  );
  return exported.filter(
    (series) =>
      (name === "" || series.name === name) &&
      labelMatchers.every(([, label = "", operator, value = ""]) => {
        const actual = label === "__name__" ? series.name : series.labels.get(label);
        return (
          actual !== undefined &&
          (value.startsWith("$") ||
            (operator === "=~" && new RegExp(`^(?:${value})$`).test(actual)) ||
            (operator === "=" && actual === value) ||
            (operator === "!=" && actual !== value))
        );
      }),
  );
}

test.each(panels.flatMap(({ title, targets }) => targets.map((query): [string, Query] => [title, query])))(
  "the %s panel queries only exported metrics: %o",
  (_, { expr, legendFormat }) => {
    const selectors = [...expr.matchAll(/(\w*)\{([^}]*)\}/g)];
    expect(selectors).not.toEqual([]);
    const legendLabels = [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label = ""]) => label);
    const grouped = [...expr.matchAll(/by \(([^)]*)\)/g)].flatMap(([, labels = ""]) => labels.split(", "));
    expect(grouped).toEqual(expect.arrayContaining(legendLabels));
    for (const [, name = "", matchers = ""] of selectors) {
      const found = find(name, matchers);
      expect(found.filter(({ labels }) => grouped.every((label) => labels.has(label)))).not.toEqual([]);
    }
  },
);
