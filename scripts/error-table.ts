import { allRpcs, type ErrorRow, type Setup } from "../test/errors/row.ts";
import { statusName } from "../test/errors/wire.ts";
import { markdown } from "./written-table.ts";

/** What came of a row, on the brokers of one setup or on the embedded one. */
export interface RowResult {
  /** Different calls may be told in different words. */
  words: string[];
  results: string[];
  differs?: string;
  /** Of the embedded broker. */
  how?: "by itself" | "on demand";
}

/** By the rows' ids. */
export type Results = Record<string, RowResult>;

/** The tables, each with the calls that it is about. A row is in the first that fits. */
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
| Answer | From a real broker if one gave it, else from its source. \`…\` stands for names and numbers. The client ignores case and the text around the words. |
| DanubeError | What the caller gets if the answer stays the same. With a message, also the \`outcome\`. The caller is not told of a refused Ack: the message comes again. |
| Retried | "6 times" is the same call, within about 1.5 s. "Until the time is over" (\`sendTimeoutMs\`, \`createTimeoutMs\`) ends with \`TIMEOUT\`, which has this error as \`cause\`; \`subscribe\` ends with \`TOPIC_NOT_FOUND\` itself. |
| Seen on a real broker | The setups (\`test/errors/row.ts\`) in which Danube 0.15.1 gave the answer, or why none did. |
| Embedded broker | Whether it gives the answer by itself, or only on demand (\`broker.fault\`), and why. |`;

/** The rows as tables in Markdown. Throws for a row without a result, and for one that is not as it says. */
export function markdownTables(rows: readonly ErrorRow[], real: Record<Setup, Results>, embedded: Results): string {
  const groups = Object.groupBy(rows, (row) => Object.entries(tables).find(([, fits]) => fits(row))?.[0] as string);
  return Object.keys(tables)
    .map((title) => `### ${title}\n\n${tableOf(groups[title] ?? [], real, embedded)}`)
    .concat(legend)
    .join("\n\n");
}

function tableOf(rows: readonly ErrorRow[], real: Record<Setup, Results>, embedded: Results): string {
  // Where all are about one call, the title names it.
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
      own.how === "on demand" ? `on demand: ${row.onDemand}` : "yes",
    ].map((cell) => cell.replaceAll("|", "\\|"));
  });
  const header = ["When", "Answer", "DanubeError", "Retried", "Seen on a real broker", "Embedded broker"];
  return markdown(calls.size > 1 ? ["Call", ...header] : header, lines);
}

function realSetups({ provoke, setups = ["standalone", "cluster"] }: ErrorRow): readonly Setup[] {
  return provoke ? setups : [];
}

function found({ id }: ErrorRow, results: Results | undefined, where: string): RowResult {
  const result = results?.[id];
  if (!result) {
    throw new Error(`${id} has no result: npm run error-rows -- run ${where}`);
  }
  if (result.differs !== undefined) {
    throw new Error(`${id} is not as its row says (${where}): ${result.differs}`);
  }
  return result;
}

function missingFrom(rpcs: ErrorRow["rpcs"]): readonly string[] {
  return allRpcs.filter((rpc) => !rpcs.includes(rpc));
}

function callsOf({ rpcs }: ErrorRow): string {
  const missing = missingFrom(rpcs);
  return missing.length > 2 ? rpcs.join(", ") : ["any", ...missing.map((rpc) => `but ${rpc}`)].join(" ");
}

const maxWords = 160;

/** The words of the first call; others differ in names only. */
function quoted([words = ""]: string[]): string {
  if (words === "" || words === "…") {
    return "";
  }
  const short = words.length > maxWords ? `${words.slice(0, maxWords)}…` : words;
  return short.includes("`") ? `\`\` ${short} \`\`` : `\`${short}\``;
}

/** What the caller gets, and how often the client tries before. */
function errorOf({ error, recovery }: ErrorRow): [error: string, retried: string] {
  const outcome = error?.outcome === undefined ? "" : `, "${error.outcome}"`;
  const retried = { none: "no", few: "6 times", time: "until the time is over" }[recovery];
  return error ? [`\`${error.code}\`${outcome}`, retried] : ["none", ""];
}
