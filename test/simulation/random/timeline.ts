import type { DanubeError } from "../../../src/entries/main.ts";
import type { TimedEvent } from "../harness/process.ts";
import type { History } from "./history.ts";

type Line = [at: number | undefined, who: string, what: string];

/** Returns what happened in a scenario, one line per event, for debugging. */
export function timelineOf(history: History): string[] {
  const lines: Line[] = [
    ...history.processes.flatMap(({ name, startedAt, stoppedAt, events, samples, pauses }): Line[] => [
      [startedAt, name, "starts"],
      [stoppedAt, name, "stops"],
      ...pauses.map(({ from, to }): Line => [from, name, `is paused for ${to - from} ms`]),
      ...events.map((event): Line => [event.at, name, describeEvent(event)]),
      ...samples
        .filter(({ ready }, i) => ready !== (samples[i - 1]?.ready ?? true))
        .map(({ at, ready, reasons }): Line => [at, name, ready ? "is ready" : `is not ready: ${reasons.join("; ")}`]),
    ]),
    ...history.sends.flatMap(({ id, key, process, startedAt, settledAt, error }): Line[] => [
      [startedAt, process.name, `sends ${id} ${key ?? ""}`],
      [settledAt, process.name, describeResult(id, error)],
    ]),
    ...history.scriptRuns.flatMap(({ process: { name }, sends, close }): Line[] => [
      ...sends.flatMap(({ id, startedAt, settledAt, error }): Line[] => [
        [startedAt, name, `sends ${id}`],
        [settledAt, name, describeResult(id, error)],
      ]),
      [close?.calledAt, name, `calls close() with a timeout of ${close?.timeoutMs}`],
      [close?.resolvedAt, name, "is closed"],
    ]),
    ...history.attempts.flatMap(({ id, number, process, startedAt, endedAt, result }): Line[] => [
      [startedAt, process.name, `handles ${id}, attempt ${number}`],
      [endedAt, process.name, `${id} ${result}`],
    ]),
    ...history.requests.map(({ text, process, settledAt, reply, error }): Line => {
      return [settledAt, process.name, `request for ${text}: ${reply ?? error?.message}`];
    }),
    ...history.errors.map(({ at, process, call, error }): Line => [at, process.name, `${call}: ${error.message}`]),
    ...history.losses.map(({ at, cause, topic, subscription, ids }): Line => {
      return [at, "brokers", `${subscription} on ${topic} loses ${ids.size} to ${cause}`];
    }),
    ...history.bugStalls.flatMap(({ from, to, bug, topic, subscription }): Line[] => [
      [from, "brokers", `${bug} stalls ${subscription} on ${topic}`],
      [to, "brokers", `last sample in which ${bug} stalls ${subscription} on ${topic}`],
    ]),
    ...history.scenario.events.map((event): Line => [history.startedAt + 1_000 * event.atS, "", JSON.stringify(event)]),
    [history.quietAt || undefined, "", "the final messages begin"],
  ];
  return lines
    .filter(([at]) => at !== undefined)
    .sort(([a = 0], [b = 0]) => a - b)
    .map(([at = 0, actor, description]) => `${(at / 1_000).toFixed(3).padStart(9)} ${actor.padEnd(12)} ${description}`);
}

function describeResult(id: string, error: DanubeError | undefined): string {
  return error ? `${id} failed (${error.outcome}): ${error.message}` : `${id} acknowledged`;
}

function describeEvent({ at: _, type, ...fields }: TimedEvent): string {
  return [type, ...Object.values(fields).map((value) => (value instanceof Error ? value.message : value))].join(" ");
}
