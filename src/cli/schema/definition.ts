import { extname } from "node:path";
import type { SchemaType } from "../../schema/schema.ts";
import { readDefinitionText } from "../input.ts";
import { parseSchemaType } from "../schema-names.ts";
import { UsageError } from "../usage.ts";
import { bundleIncludes, includeOption } from "./includes.ts";

/** The options of commands that read a schema definition. */
export const typeOption = {
  type: {
    type: "string",
    value: "TYPE",
    help: "schema type: avro, json, bytes, string or number; only avro and json take a definition (default: avro for a .avsc file)",
  },
  include: includeOption as typeof includeOption,
} as const;

/** A schema to send to the registry. For types that take no definition, `definition` is an empty string. */
export interface SchemaInput {
  readonly type: SchemaType;
  readonly definition: string;
}

/** Schema types by file extension. `.json` is omitted, because such a file is not necessarily a JSON Schema. */
const typesByExtension: Readonly<Record<string, string>> = { ".avsc": "avro", ".proto": "protobuf" };

/** Determines the schema type and reads the definition from `file` or standard input. */
export async function readDefinition(
  file: string | undefined,
  typeName: string | undefined,
  include?: readonly string[],
): Promise<SchemaInput> {
  const type = parseSchemaType("type", typeName ?? typesByExtension[extname(file ?? "")]);
  if (type === undefined) {
    throw new UsageError("--type is required: avro, json, bytes, string or number");
  }
  if (type === "bytes" || type === "string" || type === "number") {
    if (file !== undefined) {
      throw new UsageError(`unexpected file ${file}: --type ${typeName} does not take a definition`);
    }
    return { type, definition: "" };
  }
  const text = await readDefinitionText(file ?? "-");
  return { type, definition: bundleIncludes(type, text, file ?? "-", include) };
}
