import type { AvroType } from "./avro-types.ts";

// Real brokers are stricter than the Avro specification. They ignore the aliases of types and the default of an enum,
// and do not follow references. They cannot compare a decimal or a duration, not even with itself.

const intTypes = ["date", "time-millis"];
// biome-ignore format: a table
const longTypes = [
  "time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos",
  "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos",
];

/** For each kind of scalar, the kinds that can read it, in the order of the error message. */
const promotions = new Map<string, readonly string[]>([
  ["int", ["int", "long", "float", "double", ...intTypes]],
  ["long", ["long", "float", "double", ...longTypes]],
  ["float", ["float", "float", "double"]],
  ["string", ["string", "bytes", "uuid"]],
  ["bytes", ["bytes", "string"]],
  ["uuid", ["uuid", "string"]],
  ...intTypes.map((kind) => [kind, [kind, "int"]] as const),
  ...longTypes.map((kind) => [kind, [kind, "long"]] as const),
]);

const prefix = "Incompatible schemata!";
const missingSymbols = `${prefix} Reader's symbols must contain all writer's symbols`;

/** Returns the reason why real brokers think that `reader` cannot read the data of `writer`. */
export function findAvroIncompatibility(writer: AvroType, reader: AvroType): string | undefined {
  if (reader.kind === "union") {
    const branches = writer.kind === "union" ? writer.children : [writer];
    const isReadable = (branch: AvroType) => reader.children.some((own) => !findAvroIncompatibility(branch, own));
    return branches.every(isReadable) ? undefined : `${prefix} All elements in union must match for both schemas`;
  }
  if (writer.kind === "union") {
    return compareUnionWithOther(writer, reader);
  }
  if (writer.kind === reader.kind) {
    return compareSameKind(writer, reader);
  }
  const readers = promotions.get(writer.kind);
  if (!readers) {
    return describeUnknownType("writers");
  }
  return readers.includes(reader.kind) ? undefined : describeExpectedKinds("readers", readers);
}

/** Only a scalar can read a union, and only a union with a single branch. */
function compareUnionWithOther({ children: branches }: AvroType, reader: AvroType): string | undefined {
  switch (reader.kind) {
    case "record":
    case "map":
      return describeExpectedKinds("writers", ["record"]);
    case "array":
      return describeExpectedKinds("writers", ["array"]);
    case "enum":
      return missingSymbols;
    default:
      return branches.length === 1 && reader.kind !== "reference"
        ? findAvroIncompatibility(branches[0] as AvroType, reader)
        : describeUnknownType("writers");
  }
}

function compareSameKind(writer: AvroType, reader: AvroType): string | undefined {
  const [writerName, readerName] = [writer, reader].map(({ name }) => name?.split(".").at(-1));
  switch (reader.kind) {
    case "array":
    case "map":
      return findAvroIncompatibility(writer.children[0] as AvroType, reader.children[0] as AvroType);
    case "record":
      return compareNames(writerName, readerName) ?? compareFields(writer, reader);
    case "enum": {
      const hasAllSymbols = symbolsOf(writer).every((symbol) => symbolsOf(reader).includes(symbol));
      return compareNames(writerName, readerName) ?? (hasAllSymbols ? undefined : missingSymbols);
    }
    case "fixed":
      return writerName === readerName && writer.attributes["size"] === reader.attributes["size"]
        ? undefined
        : `${prefix} Name and size don't match for fixed`;
    case "reference":
      return compareNames(writer.name, reader.name);
    case "decimal":
    case "big-decimal":
      return describeUnknownType("readers");
    case "duration":
      return describeUnknownType("writers");
    default:
      return undefined;
  }
}

function compareFields({ fields: written = [] }: AvroType, { fields = [] }: AvroType): string | undefined {
  // A field is not found if a later field has its name as an alias.
  const visible = written.filter(({ name }, i) => !written.slice(i + 1).some(({ aliases }) => aliases.includes(name)));
  for (const { name, aliases, type, fallback } of fields) {
    const [source] = [name, ...aliases].flatMap((candidate) => visible.filter((field) => field.name === candidate));
    if (source && findAvroIncompatibility(source.type, type)) {
      return `${prefix} Field '${name}' in reader schema does not match the type in the writer schema`;
    }
    if (!source && fallback === undefined) {
      return `${prefix} Field '${name}' in reader schema must have a default value`;
    }
  }
  return undefined;
}

function compareNames(writer: string | undefined, reader: string | undefined): string | undefined {
  return writer === reader
    ? undefined
    : `${prefix} The name must be the same for both schemas. Writer's name ${writer} and reader's name ${reader}`;
}

function symbolsOf({ attributes }: AvroType): string[] {
  return attributes["symbols"] as string[];
}

function describeUnknownType(side: "readers" | "writers"): string {
  return `${prefix} Unknown type for '${side}_schema'. Make sure that the type is a valid one`;
}

function describeExpectedKinds(side: "readers" | "writers", kinds: readonly string[]): string {
  const names = kinds.map((kind) => kind.replace(/(?:^|-)(.)/g, (_, initial: string) => initial.toUpperCase()));
  return `Incompatible schema types! The ${side}_schema should have been [${names.join(", ")}]`;
}
