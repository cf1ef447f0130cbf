import { formatCount } from "../progress.ts";
import type { LatencyHistogram } from "./latency-histogram.ts";
import type { LatencyResult, Throughput } from "./workloads.ts";

/** The benchmark results. Measurements that were skipped are `undefined`. */
export interface Report {
  topic: string;
  dispatch: string;
  size: number;
  atOnce: number;
  published: Throughput | undefined;
  consumed: Throughput | undefined;
  rate: number;
  latency: LatencyResult;
}

const percentiles = [50, 90, 99, 99.9, 100] as const;

export function formatJsonReport({
  topic,
  dispatch,
  size,
  atOnce,
  published,
  consumed,
  rate,
  latency,
}: Report): string {
  const { acknowledged, received, planned, failed } = latency;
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
    acknowledged: summarizeLatencies(acknowledged),
    received: summarizeLatencies(received),
  });
}

function summarizeLatencies(latencies: LatencyHistogram): object {
  const names = percentiles.map((percent) => (percent === 100 ? "maxMs" : `p${String(percent).replace(".", "")}Ms`));
  const values = percentiles.map((percent) => Number(latencies.percentile(percent).toPrecision(3)));
  return { messages: latencies.count, ...Object.fromEntries(names.map((name, i) => [name, values[i]])) };
}

function perSecond({ messages, ms }: Throughput): number {
  return Math.round((messages / ms) * 1_000);
}

export function formatTextReport(report: Report): string {
  const { size, atOnce, published, consumed, rate, latency } = report;
  const { acknowledged, received, planned, failed } = latency;
  const lines: string[] = [];
  if (published && consumed) {
    const formatRow = (label: string, throughput: Throughput) => {
      const messagesPerSecond = perSecond(throughput);
      const megabytes = ((messagesPerSecond * size) / 1e6).toFixed(1);
      return `  ${label.padEnd(24)}${formatNumber(messagesPerSecond).padStart(10)} messages/s, ${megabytes} MB/s`;
    };
    lines.push(
      `Maximum throughput with ${formatCount(atOnce, "message")} in flight:`,
      formatRow("published", published),
      formatRow("published and consumed", consumed),
      "",
    );
  }
  const headings = percentiles.map((percent) => (percent === 100 ? "max" : `p${percent}`));
  const formatRow = (label: string, latencies: LatencyHistogram) =>
    `  ${label.padEnd(14)}${percentiles.map((percent) => formatDuration(latencies.percentile(percent)).padStart(11)).join("")}`;
  lines.push(
    `Latency at a fixed rate of ${formatNumber(rate)} messages/s:`,
    `${" ".repeat(16)}${headings.map((heading) => heading.padStart(11)).join("")}`,
    formatRow("acknowledged", acknowledged),
    formatRow("received", received),
    "",
    ...renderHistogram(received),
  );
  const lost = planned - failed - received.count;
  if (failed > 0) {
    lines.push(
      "",
      `${formatCount(failed, "message")} of ${formatNumber(planned)} failed: the brokers cannot keep up with this rate`,
    );
  }
  if (lost > 0) {
    lines.push(
      "",
      `${formatCount(lost, "message")} of ${formatNumber(planned)} did not arrive: brokers drop messages when a consumer falls behind`,
    );
  }
  return lines.join("\n");
}

const barWidth = 40;

/** Renders the latency distribution as a bar chart. */
function renderHistogram(latencies: LatencyHistogram): string[] {
  const maxMs = latencies.percentile(100);
  const bounds = [0.1, 1, 10, 100, 1_000, 10_000].flatMap((scale) => [scale, 2 * scale, 5 * scale]);
  const visibleBounds = bounds.slice(0, bounds.findIndex((bound) => bound > maxMs) + 1 || bounds.length);
  const counts = latencies.bucketCounts(visibleBounds);
  const first = counts.findIndex((samples) => samples > 0);
  if (first < 0) {
    return [];
  }
  const maxCount = Math.max(...counts);
  return counts.slice(first).map((samples, i) => {
    const bar = "#".repeat(Math.ceil((samples / maxCount) * barWidth));
    const percentage = ((samples / latencies.count) * 100).toFixed(1);
    return `  < ${formatDuration(visibleBounds[first + i] as number).padEnd(10)}${percentage.padStart(6)} %  ${bar}`.trimEnd();
  });
}

function formatDuration(ms: number): string {
  return ms >= 1_000 ? `${Number((ms / 1_000).toPrecision(3))} s` : `${Number(ms.toPrecision(2))} ms`;
}

function formatNumber(value: number): string {
  return value.toLocaleString("en");
}
