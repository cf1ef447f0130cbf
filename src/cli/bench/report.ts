import { count } from "../progress.ts";
import type { Latencies } from "./latencies.ts";
import type { Rate, Timed } from "./workloads.ts";

/** The benchmark results. Measurements that were skipped are `undefined`. */
export interface Report {
  topic: string;
  dispatch: string;
  size: number;
  atOnce: number;
  published: Rate | undefined;
  consumed: Rate | undefined;
  rate: number;
  timed: Timed;
}

const percents = [50, 90, 99, 99.9, 100] as const;

export function asJson({ topic, dispatch, size, atOnce, published, consumed, rate, timed }: Report): string {
  const { acknowledged, received, planned, failed } = timed;
  return JSON.stringify({
    topic,
    dispatch,
    size,
    atOnce,
    publishedPerSecond: published && perSecond(published),
    consumedPerSecond: consumed && perSecond(consumed),
    rate,
    planned,
    failed,
    acknowledged: latencyObject(acknowledged),
    received: latencyObject(received),
  });
}

function latencyObject(latencies: Latencies): object {
  const names = percents.map((percent) => (percent === 100 ? "maxMs" : `p${String(percent).replace(".", "")}Ms`));
  const values = percents.map((percent) => Number(latencies.percentile(percent).toPrecision(3)));
  return { messages: latencies.count, ...Object.fromEntries(names.map((name, i) => [name, values[i]])) };
}

function perSecond({ messages, ms }: Rate): number {
  return Math.round((messages / ms) * 1_000);
}

export function asText(report: Report): string {
  const { size, atOnce, published, consumed, rate, timed } = report;
  const { acknowledged, received, planned, failed } = timed;
  const lines: string[] = [];
  if (published && consumed) {
    const row = (what: string, one: Rate) => {
      const each = perSecond(one);
      const megabytes = ((each * size) / 1e6).toFixed(1);
      return `  ${what.padEnd(24)}${number(each).padStart(10)} messages/s, ${megabytes} MB/s`;
    };
    lines.push(
      `Maximum throughput with ${count(atOnce, "message")} in flight:`,
      row("published", published),
      row("published and consumed", consumed),
      "",
    );
  }
  const heads = percents.map((percent) => (percent === 100 ? "max" : `p${percent}`));
  const row = (what: string, latencies: Latencies) =>
    `  ${what.padEnd(14)}${percents.map((percent) => millis(latencies.percentile(percent)).padStart(11)).join("")}`;
  lines.push(
    `Latency at a fixed rate of ${number(rate)} messages/s:`,
    `${" ".repeat(16)}${heads.map((head) => head.padStart(11)).join("")}`,
    row("acknowledged", acknowledged),
    row("received", received),
    "",
    ...histogram(received),
  );
  const lost = planned - failed - received.count;
  if (failed > 0) {
    lines.push(
      "",
      `${count(failed, "message")} of ${number(planned)} failed: the brokers cannot keep up with this rate`,
    );
  }
  if (lost > 0) {
    lines.push(
      "",
      `${count(lost, "message")} of ${number(planned)} did not arrive: brokers drop messages when a consumer falls behind`,
    );
  }
  return lines.join("\n");
}

const barWidth = 40;

/** Renders the latency distribution as a bar chart. */
function histogram(latencies: Latencies): string[] {
  const longest = latencies.percentile(100);
  const borders = [0.1, 1, 10, 100, 1_000, 10_000].flatMap((scale) => [scale, 2 * scale, 5 * scale]);
  const upTo = borders.slice(0, borders.findIndex((border) => border > longest) + 1 || borders.length);
  const counts = latencies.between(upTo);
  const first = counts.findIndex((some) => some > 0);
  const most = Math.max(...counts);
  return counts.slice(first).map((some, i) => {
    const bar = "#".repeat(Math.ceil((some / most) * barWidth));
    const share = ((some / latencies.count) * 100).toFixed(1);
    return `  < ${millis(upTo[first + i] as number).padEnd(10)}${share.padStart(6)} %  ${bar}`.trimEnd();
  });
}

function millis(ms: number): string {
  return ms >= 1_000 ? `${Number((ms / 1_000).toPrecision(3))} s` : `${Number(ms.toPrecision(2))} ms`;
}

function number(value: number): string {
  return value.toLocaleString("en");
}
