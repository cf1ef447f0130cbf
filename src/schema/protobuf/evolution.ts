import type { Comparator } from "../definitions.ts";
import type { ProtobufField, ProtobufMessage, ProtobufMessages } from "./message-types.ts";
import { compareEnums, findMoves } from "./numbering.ts";
import { holdsEveryValue } from "./scalar-evolution.ts";

interface Findings {
  readonly breaks: string[];
  /** The changes that may be harmless. */
  readonly doubts: string[];
}

/** The result of comparing pairs of message types. */
interface PairFindings extends Findings {
  /** The breaks after which the reader gets another value, unlike those after a mere rename. */
  readonly misreads: string[];
  /** All pairs that were compared, which include those that fields lead to. */
  readonly pairs: Pair[];
}

/** The full names of a reader's and a writer's message type, separated by a space. */
type Pair = string;

/** Descriptor sets include these types, which change with the version of the code generator. */
const isWellKnown = (nameOrPair: string) => nameOrPair.startsWith(".google.protobuf.");
const shortName = ({ type }: ProtobufField) => type.slice(type.lastIndexOf(".") + 1);

function describeField(field: ProtobufField): string {
  const { key, isRepeated, kind } = field;
  return `${key ? `map from ${key} to ` : isRepeated ? "repeated " : ""}${kind === "group" ? "delimited " : ""}${shortName(field)}`;
}

/** Returns the key and value fields of a map, or fields 1 and 2 of the element type of a repeated message field. */
function entryFields(field: ProtobufField, messages: ProtobufMessages): (ProtobufField | undefined)[] {
  if (field.key) {
    const value = { ...field, key: undefined, isRepeated: false };
    return [{ ...value, type: field.key, kind: "scalar", enum: undefined }, value];
  }
  const entry = field.isRepeated && field.kind === "message" ? messages.get(field.type)?.fields : undefined;
  return [entry?.get(1), entry?.get(2)];
}

/**
 * Creates the comparison of Protobuf definitions.
 *
 * @param root The full name of the published message, if it is known.
 */
export function createProtobufComparator(parse: (definition: string) => ProtobufMessages, root?: string): Comparator {
  const changes = (reader: string, writer: string) => compareDefinitions(parse(reader), parse(writer), root);
  const compare: Comparator = (reader, writer) => changes(reader, writer).breaks;
  const cautious: Comparator = (reader, writer) => Object.values(changes(reader, writer)).flat();
  const misreads: Comparator = (reader, writer) => findMisreads(parse(reader), parse(writer), root);
  return Object.assign(compare, { cautious, misreads });
}

/** Compares only the published message and its parts, because a producer sends nothing else. */
function findMisreads(
  readerMessages: ProtobufMessages,
  writerMessages: ProtobufMessages,
  root: string | undefined,
): string[] {
  const misreadsOf = (pair: Pair) => comparePairs(readerMessages, writerMessages, [pair], []).misreads;
  const pairs = pairByName(readerMessages, writerMessages);
  const published = pairs.filter((pair) => root === undefined || pair.endsWith(` ${root}`));
  if (published.length > 0 || !writerMessages.has(root ?? "")) {
    return published.flatMap(misreadsOf);
  }
  // The reader lacks the published message, which is new or has replaced one that is gone.
  const gone = [...readerMessages.keys()].filter(
    (name) => !isWellKnown(name) && !pairs.some((pair) => pair.startsWith(`${name} `)),
  );
  const readings = gone.map((name) => misreadsOf(`${name} ${root}`));
  return readings.some(({ length }) => length === 0) ? [] : (readings[0] ?? []);
}

function pairByName(readerMessages: ProtobufMessages, writerMessages: ProtobufMessages): Pair[] {
  return [...writerMessages].flatMap(([writerName, { name }]) => {
    // The package name is not on the wire, and may have changed.
    const readerName = readerMessages.has(writerName)
      ? writerName
      : [...readerMessages].find(([fullName, message]) => message.name === name && !writerMessages.has(fullName))?.[0];
    return readerName ? [`${readerName} ${writerName}`] : [];
  });
}

/**
 * Types are compared in every message, because one subject can carry several events, and an `Any` can hold any. Names
 * are binding only in the messages that the published one contains.
 */
function compareDefinitions(
  readerMessages: ProtobufMessages,
  writerMessages: ProtobufMessages,
  root: string | undefined,
): Findings {
  const namedPairs = pairByName(readerMessages, writerMessages);
  if (namedPairs.length === 0) {
    const formatNames = (messages: ProtobufMessages) => [...messages.values()].map(({ name }) => name).join(" or ");
    return {
      breaks: [`written as ${formatNames(writerMessages)}, read as ${formatNames(readerMessages)}`],
      doubts: [],
    };
  }
  const hasRoot = (pair: Pair) => pair.split(" ").some((name) => name === root);
  const published = namedPairs.filter(namedPairs.some(hasRoot) ? hasRoot : (pair) => !isWellKnown(pair));
  const { breaks, doubts, pairs } = comparePairs(readerMessages, writerMessages, published, namedPairs);

  // A message that is gone may have been renamed to one that is new.
  function unpaired(messages: ProtobufMessages, side: number): string[] {
    const paired = new Set(pairs.map((pair) => pair.split(" ")[side]));
    const names = [...messages.keys()].filter((name) => !paired.has(name));
    // The parts of a renamed message are compared through its fields.
    const fieldsOf = (name: string) => [...(messages.get(name)?.fields.values() ?? [])];
    const parts = new Set(names.flatMap((name) => fieldsOf(name).flatMap(({ type }) => (type === name ? [] : type))));
    return names.filter((name) => name === root || !parts.has(name));
  }
  const gone = unpaired(writerMessages, 1);
  const renames = unpaired(readerMessages, 0)
    .flatMap((added) => gone.map((name) => `${added} ${name}`))
    .filter((pair) => (root === undefined ? !isWellKnown(pair) : hasRoot(pair)));
  const isReadable = (pair: Pair) => comparePairs(readerMessages, writerMessages, [pair], []).breaks.length === 0;
  if (renames[0] && !renames.some(isReadable)) {
    const [added, name] = renames[0].split(" ").map((fullName) => fullName.slice(1));
    doubts.push(`${name}: the message is gone, and if ${added} replaces it, that cannot read it`);
  }
  return { breaks, doubts };
}

function comparePairs(
  readerMessages: ProtobufMessages,
  writerMessages: ProtobufMessages,
  publishedPairs: readonly Pair[],
  otherPairs: readonly Pair[],
): PairFindings {
  const pairs = new Set(publishedPairs);
  const findings: Omit<PairFindings, "pairs"> = { breaks: [], doubts: [], misreads: [] };

  /**
   * Compares a map with a list of messages. On the wire, a map entry has the key as field 1 and the value as field 2.
   */
  function areEntriesCompatible(readerField: ProtobufField, writerField: ProtobufField): boolean {
    const [readerKey, readerValue] = entryFields(readerField, readerMessages);
    const [writerKey, writerValue] = entryFields(writerField, writerMessages);
    const hasEntryFields = readerKey && readerValue && writerKey && writerValue;
    return hasEntryFields ? isCompatible(readerKey, writerKey) && isCompatible(readerValue, writerValue) : false;
  }

  function isCompatible(readerField: ProtobufField, writerField: ProtobufField): boolean {
    if (Boolean(readerField.key) !== Boolean(writerField.key)) {
      return areEntriesCompatible(readerField, writerField);
    }
    if (readerMessages.has(readerField.type) && writerMessages.has(writerField.type)) {
      pairs.add(`${readerField.type} ${writerField.type}`);
    } else if (readerField.kind === "message" && writerField.kind === "message") {
      // If a type comes from an unavailable import, only its name can be compared.
      const [a, b] = [readerField.type, writerField.type].map((type) => `.${type.replace(/^\./, "")}`) as [
        string,
        string,
      ];
      if (!a.endsWith(b) && !b.endsWith(a)) {
        return false;
      }
    }
    const keyOf = ({ key = "" }: ProtobufField) => ({ kind: "scalar", type: key }) as const;
    // A singular field can be read as a repeated one.
    return (
      holdsEveryValue(readerField, writerField) &&
      holdsEveryValue(keyOf(readerField), keyOf(writerField)) &&
      (readerField.isRepeated || !writerField.isRepeated)
    );
  }

  function comparePair(pair: Pair, isPublished: boolean): void {
    const [readerName = "", writerName = ""] = pair.split(" ");
    const reader = readerMessages.get(readerName) as ProtobufMessage;
    const writer = writerMessages.get(writerName) as ProtobufMessage;
    const moves = findMoves(reader, writer);
    for (const [number, field] of reader.fields) {
      const written = writer.fields.get(number);
      const report = (kind: keyof typeof findings, problems: readonly string[]) =>
        findings[kind].push(...problems.map((problem) => `${writer.name}, field ${number}: ${problem}`));
      const retyped = written && !isCompatible(field, written) ? [describeTypeChange(field, written)] : [];
      report("breaks", retyped);
      const values = field.enum && written?.enum && compareEnums(field.enum, written.enum);
      const renumbered = [
        ...moves
          .filter(({ to }) => to === number)
          .map(({ name, from }) => `"${name}" was field ${from}, which is not reserved`),
        ...(values?.breaks ?? []),
      ];
      if (isPublished) {
        // A changed name usually means that the field number was reused. It certainly does if either name has moved.
        const isRenamed = written && written.name !== field.name;
        const renamed = isRenamed ? [`written as "${written.name}", read as "${field.name}"`] : renumbered;
        const isReused = isRenamed && (reader.numbers.has(written.name) || writer.numbers.has(field.name));
        report("breaks", renamed);
        report("misreads", [...retyped, ...(isReused ? renamed : renumbered)]);
        report("doubts", values?.renames ?? []);
        report("doubts", written && mayMeanOtherwise(field, written) ? [describeTypeChange(field, written)] : []);
      } else if (!isWellKnown(pair)) {
        report("doubts", renumbered);
      }
      const isMissing = field.isRequired && !written?.isRequired;
      report("breaks", isMissing ? [`required by the reader, but may be missing (${field.name})`] : []);
      const dropped = compareOneof(number, field, reader, writer);
      report("breaks", dropped);
      report("misreads", dropped);
    }
  }

  // Each loop also visits the pairs that `isCompatible` adds for nested messages.
  for (const pair of pairs) {
    comparePair(pair, true);
  }
  const published = new Set(pairs);
  for (const pair of otherPairs) {
    pairs.add(pair);
  }
  for (const pair of pairs) {
    if (!published.has(pair)) {
      comparePair(pair, false);
    }
  }
  return { ...findings, pairs: [...pairs] };
}

/** Whether a type that holds the same numbers may give them another meaning, as a `Duration` does to a `Timestamp`. */
function mayMeanOtherwise(reader: ProtobufField, writer: ProtobufField): boolean {
  const areWellKnown = isWellKnown(reader.type) && isWellKnown(writer.type);
  return (
    (areWellKnown && shortName(reader) !== shortName(writer)) || (reader.kind === "enum" && writer.type === "bool")
  );
}

function describeTypeChange(readerField: ProtobufField, writerField: ProtobufField): string {
  const [writerType, readerType] =
    describeField(writerField) === describeField(readerField)
      ? [writerField.type, readerField.type]
      : [describeField(writerField), describeField(readerField)];
  return `written as ${writerType}, read as ${readerType} (${readerField.name})`;
}

/** Finds a field that the reader's `oneof` drops. */
function compareOneof(
  number: number,
  field: ProtobufField,
  reader: ProtobufMessage,
  writer: ProtobufMessage,
): string[] {
  const written = writer.fields.get(number);
  const canCoexist = (other?: ProtobufField) =>
    written && other && (other.oneof === undefined || other.oneof !== written.oneof);
  const [conflictingNumber] =
    [...reader.fields].find(
      ([otherNumber, { oneof }]) =>
        otherNumber < number &&
        oneof !== undefined &&
        oneof === field.oneof &&
        canCoexist(writer.fields.get(otherNumber)),
    ) ?? [];
  return conflictingNumber
    ? [`may be set together with field ${conflictingNumber}, but the reader's oneof keeps only one of them`]
    : [];
}
