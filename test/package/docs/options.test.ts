import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const sections = readFileSync("docs/options.md", "utf8").split(/^## /m);
const reports = ["client", "admin"].map((name) => readFileSync(`api/${name}.api.md`, "utf8")).join("");

function membersOf(type: string): string[] {
  const [declaration = ""] = new RegExp(`^export interface ${type}\\b.*?^}`, "ms").exec(reports) ?? [];
  return declaration.match(/(?<=^ {4})\w+(?=\??:)/gm) ?? [];
}

test.for([
  ["connect", ["ConnectOptions", "TelemetryOptions"]],
  ["createProducer", ["ProducerOptions"]],
  ["defineTopic", ["TopicOptions"]],
  ["send", ["SendOptions"]],
  ["subscribe", ["SubscribeOptions"]],
  ["run", ["RunOptions", "ReadOptions"]],
  ["createRequester", ["RequesterOptions"]],
  ["connectAdmin", ["AdminOptions"]],
] as const)("docs/options.md lists exactly the options of %s", ([heading, types]) => {
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const firstCells = section.match(/^\| `[^|]+/gm)?.join("") ?? "";
  expect(firstCells.match(/\w+/g)?.sort()).toEqual(types.flatMap(membersOf).sort());
});
