import { isDeepStrictEqual } from "node:util";
import { create, createFileRegistry, type DescField, type DescMessage, type Message } from "@bufbuild/protobuf";
import { isReflectMessage, type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import { parseProto } from "../../../../src/cli/protobuf-source.ts";
import type { Schema } from "../../../../src/entries/main.ts";
import { protobuf } from "../../../../src/entries/protobuf.ts";
import type { Random } from "../../../support/random.ts";
import {
  applyEdits,
  type Change,
  type Edit,
  type Exception,
  originalName,
  removeOne,
  renamed,
  rotate,
  times,
} from "./change.ts";

/** A field, or an enum value, which has no type. */
interface Member {
  name: string;
  number: number;
  type?: string;
  label?: "plain" | "optional" | "required" | "repeated" | "oneof" | { key: string };
}

interface Declaration {
  kind: "message" | "enum";
  name: string;
  members: Member[];
  reserved: number[];
}

const [small, large] = [
  [0, 1, 2, 2 ** 31 - 1],
  [0n, 1n, 5_000_000_000n],
];
// biome-ignore format: a table
const scalars: Record<string, unknown[]> = {
  bool: [true, false], int32: [...small, -1], uint32: [...small, 2 ** 32 - 1], sint32: [...small, -1],
  fixed32: [...small, 2 ** 32 - 1], sfixed32: [...small, -1], int64: [...large, -1n], uint64: [...large, 2n ** 64n - 1n],
  sint64: [...large, -1n], fixed64: [...large, 2n ** 64n - 1n], sfixed64: [...large, -1n], float: [0, 1.5], double: [0, 0.1],
  string: ["", "abc", "漢"], bytes: [Uint8Array.of(97), Uint8Array.of(255)],
};
const keyTypes = ["string", "int32", "int64", "uint32"];

function toSource(declarations: Declaration[], isProto2: boolean): string {
  function toLine({ name, number, type = "", label = "oneof" }: Member): string {
    const prefix =
      { plain: isProto2 ? "optional" : "", required: isProto2 ? "required" : "", oneof: "" }[label as string] ?? label;
    return `${typeof label === "object" ? `map<${label.key}, ${type}>` : `${prefix} ${type}`} ${name} = ${number};`;
  }
  const blocks = declarations.map(({ kind, name, members, reserved }) => {
    const choices = members.filter(({ label }) => label === "oneof").map(toLine);
    const lines = members.filter(({ label }) => label !== "oneof").map(toLine);
    const oneof = choices.length > 0 ? [`oneof choice { ${choices.join(" ")} }`] : [];
    return `${kind} ${name} { ${[...reserved.map((number) => `reserved ${number};`), ...lines, ...oneof].join(" ")} }`;
  });
  return [`syntax = "proto${isProto2 ? 2 : 3}"; package shop;`, ...blocks].join("\n");
}

function describeMessage(source: string, name: string): DescMessage {
  const registry = createFileRegistry(create(FileDescriptorSetSchema, { file: parseProto(source) }));
  return registry.getMessage(`shop.${name}`) as DescMessage;
}

/** Compares each field with the one that had its name. A field without a predecessor must stay unset. */
function isSameMessage(before: ReflectMessage, after: ReflectMessage): boolean {
  return after.fields.every((field) => {
    const old = before.fields.find(({ name }) => name === originalName(field.name));
    if (!old) {
      return !after.isSet(field);
    }
    const [oldValues, newValues] = [valuesOf(before, old), valuesOf(after, field)];
    // A default that is not on the wire is an empty list too.
    if (!before.isSet(old) && field.fieldKind === "list") {
      return newValues.length === 0;
    }
    return (
      oldValues.length === newValues.length &&
      oldValues.every((value, i) => isSameValue(old, value, field, newValues[i]))
    );
  });
}

function valuesOf(message: ReflectMessage, field: DescField): unknown[] {
  if (field.fieldKind === "map") {
    return [...message.get(field)].flatMap(([key, value]) => [`key ${key}`, value]);
  }
  const isImplicit = field.presence === 2 && field.fieldKind !== "message";
  return field.fieldKind === "list"
    ? [...message.get(field)]
    : isImplicit || message.isSet(field)
      ? [message.get(field)]
      : [];
}

function isSameValue(old: DescField, before: unknown, field: DescField, after: unknown): boolean {
  if (isReflectMessage(before) && isReflectMessage(after)) {
    return isSameMessage(before, after);
  }
  const [oldName, newName] = [old.enum?.value[before as number]?.name, field.enum?.value[after as number]?.name];
  if (oldName && field.enum) {
    // An open enum keeps the number of a removed value.
    const isRemoved = !field.enum.values.some(({ name }) => originalName(name) === oldName);
    return newName ? originalName(newName) === oldName : isRemoved && before === after;
  }
  const simplify = (value: unknown) =>
    typeof value === "string"
      ? [...new TextEncoder().encode(value)]
      : value instanceof Uint8Array
        ? [...value]
        : String(typeof value === "boolean" ? Number(value) : value);
  return isDeepStrictEqual(simplify(before), simplify(after));
}

export function generateProtobufChange(random: Random): Change & { sources: [before: string, after: string] } {
  let count = 0;
  const exceptions = new Set<Exception>();
  const isProto2 = random.below(4) === 0;
  const label = (): NonNullable<Member["label"]> =>
    random.pick([
      "plain",
      "plain",
      "plain",
      "optional",
      "required",
      "repeated",
      "oneof",
      { key: random.pick(keyTypes) },
    ] as const);
  const type = (messages: string[]) =>
    random.pick([
      ...times(3, () => random.pick(Object.keys(scalars))),
      "Status",
      "Status",
      "Kind",
      ...messages,
      ...messages,
    ]);

  function declare(name: string, contained: string[]): Declaration {
    const members = times(2 + random.below(2), () => ({ name: `f${count++}`, type: type(contained), label: label() }));
    return { kind: "message", name, members: members.map((member, i) => ({ ...member, number: i + 1 })), reserved: [] };
  }
  const enumerate = (name: string, values: string[]): Declaration => ({
    kind: "enum",
    name,
    members: values.map((name, number) => ({ name, number })),
    reserved: [],
  });

  // Refund is a second event of the same subject.
  const before = [
    declare("Order", ["Line"]),
    declare("Line", ["Money"]),
    declare("Money", []),
    declare("Refund", []),
    enumerate("Status", ["UNKNOWN", "PAID", "REFUNDED"]),
    enumerate("Kind", ["NONE", "GIFT"]),
  ];
  const after = structuredClone(before);
  const read = random.below(8) === 0 ? "Refund" : "Order";
  let published = "Order";

  const unusedNumber = () => 10 + count++;
  /** The first value of an enum is its default, and stays in place. */
  const pick = ({ kind, members }: Declaration) =>
    random.pick(kind === "enum" ? members.slice(1) : members) as Member | undefined;
  const onMember =
    (edit: (member: Member, parent: Declaration) => unknown): Edit<Declaration> =>
    (parent) => {
      const member = pick(parent);
      return member ? edit(member, parent) : false;
    };
  const newMember = ({ kind }: Declaration, number: number): Member => ({
    name: `f${count++}`,
    number,
    ...(kind === "message" && { type: type([]), label: label() }),
  });
  const renumber = ({ kind, members }: Declaration) =>
    members.map((member, i) => Object.assign(member, { number: kind === "enum" ? i : i + 1 }));
  const remove = (member: Member, { members }: Declaration) =>
    members.length > 1 && members.splice(members.indexOf(member), 1);

  const edits: Record<string, Edit<Declaration>> = {
    add: (parent) => parent.members.push(newMember(parent, unusedNumber())),
    insert: (parent) => parent.members.splice(1, 0, newMember(parent, 0)) && renumber(parent),
    remove: onMember(remove),
    "remove and reserve": onMember((member, parent) => remove(member, parent) && parent.reserved.push(member.number)),
    "remove and close the gap": (parent) =>
      parent.kind === "message" && removeOne(random, parent.members) && renumber(parent),
    "reuse a number": onMember((member) => Object.assign(member, { name: `f${count++}` })),
    rename: onMember((member) => Object.assign(member, { name: renamed(member.name) })),
    reorder: ({ kind, members }) => kind === "message" && rotate(members),
    sort: (parent) => rotate(parent.members) && renumber(parent),
    renumber: onMember((member) => Object.assign(member, { number: unusedNumber() })),
    retire: onMember((member, { reserved }) => {
      reserved.push(member.number);
      member.number = unusedNumber();
    }),
    retype: onMember(
      (member, { name }) =>
        member.type !== undefined && Object.assign(member, { type: type(name === "Order" ? ["Line", "Money"] : []) }),
    ),
    "retype within an encoding": onMember((member) => {
      const families = [/^(u?int|bool|Status|Kind)/, /^sint/, /fixed32/, /fixed64/, /string|bytes/];
      const family = families.find((pattern) => pattern.test(member.type ?? ""));
      return family
        ? Object.assign(member, {
            type: random.pick([...Object.keys(scalars), "Status", "Kind"].filter((name) => family.test(name))),
          })
        : false;
    }),
    relabel: onMember((member) => member.label !== undefined && Object.assign(member, { label: label() })),
    "switch the message": () => {
      exceptions.add("otherMessage");
      published = "Line";
    },
  };
  const applied = applyEdits(random, edits, () => after);

  const [oldMembers = [], newMembers = []] = [before, after].map((file) => file.flatMap(({ members }) => members));
  const isImplicit = ({ label, type = "" }: Member) =>
    !isProto2 && (label === "plain" || label === "required") && !/Line|Money/.test(type);
  for (const member of newMembers) {
    const old = oldMembers.find(({ name }) => name === originalName(member.name));
    if (old && isImplicit(old) !== isImplicit(member)) {
      exceptions.add("defaultValue");
    }
    if (read === "Refund" && old?.type !== member.type && [old?.type, member.type].sort().join() === "Kind,Status") {
      exceptions.add("otherMessage");
    }
    const isReserved = after.some(
      ({ members, reserved }) => members.includes(member) && reserved.includes(old?.number ?? -1),
    );
    if (old && old.number !== member.number && (old.name !== member.name || isReserved)) {
      exceptions.add("replacedField");
    }
  }
  if (read === "Refund" && applied.some((name) => /reuse|rename|insert/.test(name))) {
    exceptions.add("otherMessage");
  }

  const sources = [toSource(before, isProto2), toSource(after, isProto2)] as [string, string];
  const [oldType, newType] = [
    () => describeMessage(sources[0], read),
    () => describeMessage(sources[1], read === "Order" ? published : read),
  ].map(once) as [() => DescMessage, () => DescMessage];

  function sample(descriptor: DescMessage): Message {
    const message = reflect(descriptor);
    const members = before.find(({ name }) => name === descriptor.name)?.members ?? [];
    for (const field of descriptor.fields) {
      const { type = "", label } = members.find(({ name }) => name === field.name) ?? {};
      const value = () =>
        field.message
          ? reflect(field.message, sample(field.message))
          : field.enum
            ? random.pick(field.enum.values).number
            : random.pick(scalars[type] ?? []);
      if (field.fieldKind === "list") {
        times(random.below(3), () => message.get(field).add(value()));
      } else if (field.fieldKind === "map") {
        message.get(field).set(random.pick(scalars[Object(label).key] ?? []), value());
      } else if (label === "required" || random.below(4) > 0) {
        message.set(field, value());
      }
    }
    return message.message;
  }

  /** The deployment registers one event of the file, and the topic may carry another. */
  function schemaOf(source: string, registered: string, carried: DescMessage): Schema<unknown, unknown> {
    const { encode, decode } = protobuf("s", carried);
    return { ...protobuf("s", describeMessage(source, registered)), encode, decode } as Schema<unknown, unknown>;
  }

  return {
    description: `${applied.join(", ")}, reading ${read}:\n${sources.join("\n\n")}`,
    exceptions,
    sources,
    create: () => [schemaOf(sources[0], "Order", oldType()), schemaOf(sources[1], published, newType())],
    sample: () => sample(oldType()),
    isSameMeaning: (old, next) =>
      isSameMessage(reflect(oldType(), old as Message), reflect(newType(), next as Message)),
  };
}

function once<T>(compute: () => T): () => T {
  let result: T | undefined;
  return () => (result ??= compute());
}
