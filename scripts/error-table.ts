import { allRpcs, type ErrorRow, type Setup } from "../test/contract/errors/row.ts";
import { statusName } from "../test/contract/errors/wire.ts";
import { renderMarkdownTable } from "./generated-table.ts";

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
  "Any call": ({ rpcs }) => missingRpcs(rpcs).length <= 2,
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
| Seen on a real broker | The setups (\`test/contract/errors/row.ts\`) in which Danube 0.15.1 returned the response, or why it could not be reproduced. |
| Embedded broker | Whether the embedded broker returns the response natively or requires fault injection (\`broker.fault\`), and why. |`;

/** Renders the rows as Markdown tables. Throws if a row has no result or an unexpected result. */
export function renderTables(rows: readonly ErrorRow[], real: Record<Setup, Results>, embedded: Results): string {
  const groups = Object.groupBy(
    rows,
    (row) => Object.entries(tables).find(([, matches]) => matches(row))?.[0] as string,
  );
  return Object.keys(tables)
    .map((title) => `### ${title}\n\n${renderTable(groups[title] ?? [], real, embedded)}`)
    .concat(legend)
    .join("\n\n");
}

function renderTable(rows: readonly ErrorRow[], real: Record<Setup, Results>, embedded: Results): string {
  // If all rows concern the same RPC, the title identifies it and the column is omitted.
  const calls = new Set(rows.map(formatCalls));
  const lines = rows.map((row) => {
    const realResults = realSetups(row).map((setup) => ({ setup, ...requireResult(row, real[setup], setup) }));
    const embeddedResult = requireResult(row, embedded, "embedded");
    const [first = embeddedResult] = realResults;
    return [
      ...(calls.size > 1 ? [formatCalls(row)] : []),
      row.when,
      `${statusName(row.status)} ${formatMessage(realResults.length > 0 ? first.words : [row.message])}`.trim(),
      ...describeError(row),
      realResults.length > 0 ? realResults.map(({ setup }) => setup).join(", ") : `no: ${row.embeddedOnlyReason}`,
      embeddedResult.how === "on demand" ? `injected: ${row.onDemand}` : "yes",
    ].map((cell) => cell.replaceAll("|", "\\|"));
  });
  const header = ["When", "Response", "DanubeError", "Retried", "Seen on a real broker", "Embedded broker"];
  return renderMarkdownTable(calls.size > 1 ? ["Call", ...header] : header, lines);
}

function realSetups({ provoke, setups = ["standalone", "cluster"] }: ErrorRow): readonly Setup[] {
  return provoke ? setups : [];
}

function requireResult({ id }: ErrorRow, results: Results | undefined, setup: string): RowResult {
  const result = results?.[id];
  if (!result) {
    throw new Error(`no result found for row ${id}; run npx node scripts/error-rows.ts run ${setup}`);
  }
  if (result.differs !== undefined) {
    throw new Error(`unexpected result for row ${id} in setup ${setup}: ${result.differs}`);
  }
  return result;
}

function missingRpcs(rpcs: ErrorRow["rpcs"]): readonly string[] {
  return allRpcs.filter((rpc) => !rpcs.includes(rpc));
}

function formatCalls({ rpcs }: ErrorRow): string {
  const missing = missingRpcs(rpcs);
  return missing.length > 2 ? rpcs.join(", ") : ["any", ...missing.map((rpc) => `except ${rpc}`)].join(" ");
}

const maxMessageLength = 160;

/** Formats the status message of the first RPC. The other messages differ only in names. */
function formatMessage([message = ""]: string[]): string {
  if (message === "" || message === "…") {
    return "";
  }
  const truncated = message.length > maxMessageLength ? `${message.slice(0, maxMessageLength)}…` : message;
  return truncated.includes("`") ? `\`\` ${truncated} \`\`` : `\`${truncated}\``;
}

/** Describes the error that the caller receives and the retries that precede it. */
function describeError({ error, recovery }: ErrorRow): [error: string, retried: string] {
  const outcome = error?.outcome === undefined ? "" : `, "${error.outcome}"`;
  const retried = { none: "no", few: "6 times", time: "until the timeout" }[recovery];
  return error ? [`\`${error.code}\`${outcome}`, retried] : ["none", ""];
}
