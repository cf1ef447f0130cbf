import { allRpcs, type ErrorRow, type Setup } from "../test/errors/row.ts";
import { statusName } from "../test/errors/wire.ts";
import { markdown } from "./written-table.ts";

/** The result of running a row against one broker setup or the embedded broker. */
export interface RowResult {
  /** The status messages, which may differ between RPCs. */
  words: string[];
  results: string[];
  differs?: string;
  /** Whether the embedded broker produced the error natively or through fault injection. */
  how?: "by itself" | "on demand";
}

/** Results by row ID. */
export type Results = Record<string, RowResult>;

/** Row filters by table title. A row belongs to the first table that matches. */
const tables: Readonly<Record<string, (row: ErrorRow) => boolean>> = {
  "Any call": ({ rpcs }) => missingFrom(rpcs).length <= 2,
  "Lookup and health": ({ rpcs }) => rpcs.some((rpc) => /^Topic(Lookup|Partitions)$|^HealthCheck$/.test(rpc)),
  CreateProducer: ({ rpcs }) => rpcs.includes("CreateProducer"),
  SendMessage: ({ rpcs }) => rpcs.includes("SendMessage"),
  Subscribe: ({ rpcs }) => rpcs.includes("Subscribe"),
  "ReceiveMessages and Ack": ({ rpcs }) => rpcs.some((rpc) => /^(ReceiveMessages|Ack)$/.test(rpc)),
  "Schema registry": () => true,
};

const legend = `| Column | |
| --- | --- |
| Response | Observed on a real broker if possible, otherwise taken from its source code. \`…\` stands for names and numbers. The client matches substrings and ignores case. |
| DanubeError | The error that the caller receives if the response persists, with the \`outcome\` for sends. A rejected Ack is not reported to the caller; the message is redelivered. |
| Retried | "6 times" repeats the same call within about 1.5 s. "Until the timeout" (\`sendTimeoutMs\`, \`createTimeoutMs\`) fails with \`TIMEOUT\`, with this error as its \`cause\`; \`subscribe\` fails with \`TOPIC_NOT_FOUND\` directly. |
| Seen on a real broker | The setups (\`test/errors/row.ts\`) in which Danube 0.15.1 returned the response, or why it could not be reproduced. |
| Embedded broker | Whether the embedded broker returns the response natively or requires fault injection (\`broker.fault\`), and why. |`;

/** Renders the rows as Markdown tables. Throws if a row has no result or an unexpected result. */
export function markdownTables(rows: readonly ErrorRow[], real: Record<Setup, Results>, embedded: Results): string {
  const groups = Object.groupBy(rows, (row) => Object.entries(tables).find(([, fits]) => fits(row))?.[0] as string);
  return Object.keys(tables)
    .map((title) => `### ${title}\n\n${tableOf(groups[title] ?? [], real, embedded)}`)
    .concat(legend)
    .join("\n\n");
}

function tableOf(rows: readonly ErrorRow[], real: Record<Setup, Results>, embedded: Results): string {
  // If all rows concern the same RPC, the title identifies it and the column is omitted.
  const calls = new Set(rows.map(callsOf));
  const lines = rows.map((row) => {
    const seen = realSetups(row).map((setup) => ({ setup, ...found(row, real[setup], setup) }));
    const own = found(row, embedded, "embedded");
    const [first = own] = seen;
    return [
      ...(calls.size > 1 ? [callsOf(row)] : []),
      row.when,
      `${statusName(row.status)} ${quoted(seen.length > 0 ? first.words : [row.words])}`.trim(),
      ...errorOf(row),
      seen.length > 0 ? seen.map(({ setup }) => setup).join(", ") : `no: ${row.unreal}`,
      own.how === "on demand" ? `injected: ${row.onDemand}` : "yes",
    ].map((cell) => cell.replaceAll("|", "\\|"));
  });
  const header = ["When", "Response", "DanubeError", "Retried", "Seen on a real broker", "Embedded broker"];
  return markdown(calls.size > 1 ? ["Call", ...header] : header, lines);
}

function realSetups({ provoke, setups = ["standalone", "cluster"] }: ErrorRow): readonly Setup[] {
  return provoke ? setups : [];
}

function found({ id }: ErrorRow, results: Results | undefined, where: string): RowResult {
  const result = results?.[id];
  if (!result) {
    throw new Error(`no result found for row ${id}; run npm run error-rows -- run ${where}`);
  }
  if (result.differs !== undefined) {
    throw new Error(`unexpected result for row ${id} in setup ${where}: ${result.differs}`);
  }
  return result;
}

function missingFrom(rpcs: ErrorRow["rpcs"]): readonly string[] {
  return allRpcs.filter((rpc) => !rpcs.includes(rpc));
}

function callsOf({ rpcs }: ErrorRow): string {
  const missing = missingFrom(rpcs);
  return missing.length > 2 ? rpcs.join(", ") : ["any", ...missing.map((rpc) => `except ${rpc}`)].join(" ");
}

const maxWords = 160;

/** Formats the status message of the first RPC. The other messages differ only in names. */
function quoted([words = ""]: string[]): string {
  if (words === "" || words === "…") {
    return "";
  }
  const short = words.length > maxWords ? `${words.slice(0, maxWords)}…` : words;
  return short.includes("`") ? `\`\` ${short} \`\`` : `\`${short}\``;
}

/** Describes the error that the caller receives and the retries that precede it. */
function errorOf({ error, recovery }: ErrorRow): [error: string, retried: string] {
  const outcome = error?.outcome === undefined ? "" : `, "${error.outcome}"`;
  const retried = { none: "no", few: "6 times", time: "until the timeout" }[recovery];
  return error ? [`\`${error.code}\`${outcome}`, retried] : ["none", ""];
}
