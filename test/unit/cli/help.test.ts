import { expect, test } from "vitest";
import { defineCommand } from "../../../src/cli/command.ts";
import { wrap } from "../../../src/cli/help.ts";
import { UsageError } from "../../../src/cli/usage.ts";
import { rejection } from "../../support/outcomes.ts";

const calls: unknown[] = [];
const example = defineCommand({
  name: "schema copy",
  arguments: ["FROM", "[TO]"],
  description: "Copies a schema.\nThis is on the same line.\n\n  danube-js schema copy a b",
  options: {
    type: { type: "string", short: "t", value: "TYPE", help: "what it is", choices: ["avro", "json"] },
    from: { type: "string", value: "WHERE", help: "where it is", forms: { "file:NAME": "in a file" }, heading: "More" },
    quiet: { type: "boolean", help: `says nothing, ${"which may take many words to explain, ".repeat(3)}as here` },
  },
  run: async (values, args) => calls.push({ ...values }, args),
});

test("generates help from the option table, wrapped to 80 columns", () => {
  expect(example.help).toBe(`danube-js schema copy FROM [TO]

Copies a schema. This is on the same line.

  danube-js schema copy a b

  -t, --type TYPE          what it is: avro, json

More:
      --from WHERE         where it is
        file:NAME          in a file
      --quiet              says nothing, which may take many words to explain,
                           which may take many words to explain, which may take
                           many words to explain, as here`);
});

test("does not split a word that is longer than the line width", () => {
  expect(wrap(`a ${"x".repeat(100)} b`)).toBe(`a\n${"x".repeat(100)}\nb`);
});

test("passes parsed options and arguments to run()", async () => {
  await example.run(["-t", "avro", "a", "--quiet"]);
  expect(calls).toEqual([{ type: "avro", quiet: true }, ["a"]]);
});

test.each<[string[], string]>([
  [[], "missing argument FROM; usage: danube-js schema copy FROM [TO]"],
  [["a", "b", "c"], "unexpected argument: expected at most 2, received 3; usage: danube-js schema copy FROM [TO]"],
  [["a", "--type", "xml"], "--type must be one of avro, json"],
  [["a", "--tpye", "avro"], "unknown option --tpye; did you mean --type?"],
  [["a", "--type"], "--type requires a value"],
  [["a", "-t", "--quiet"], '-t requires a value; for a value that starts with "-", use --option=-value'],
])("reports a usage error for %j", async (args, message) => {
  const error = await rejection(example.run(args));
  expect(error).toBeInstanceOf(UsageError);
  expect((error as Error).message).toBe(message);
});
