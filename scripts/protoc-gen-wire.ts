// A buf plugin. For each .proto file it emits `*_wire.ts`: plain types, field tables for src/wire/message.ts, and the
// methods of its services. The default transports use these, and never load protobuf-es.
import {
  type DescEnum,
  type DescField,
  type DescFile,
  type DescMessage,
  type DescMethod,
  ScalarType,
} from "@bufbuild/protobuf";
import { FeatureSet_FieldPresence } from "@bufbuild/protobuf/wkt";
import { createEcmaScriptPlugin, type GeneratedFile, runNodeJs, safeIdentifier } from "@bufbuild/protoplugin";

/** The scalar types that src/wire/message.ts implements: their function there, and their TypeScript type. */
const scalars: Partial<Record<ScalarType, { field: string; type: string }>> = {
  [ScalarType.BOOL]: { field: "bool", type: "boolean" },
  [ScalarType.BYTES]: { field: "bytes", type: "Uint8Array" },
  [ScalarType.STRING]: { field: "string", type: "string" },
  [ScalarType.UINT32]: { field: "uint32", type: "number" },
  [ScalarType.UINT64]: { field: "uint64", type: "bigint" },
};

/** Lets bundlers drop the tables that an entry point does not use. */
const pure = "/* @__PURE__ */";

function generateFile(f: GeneratedFile, file: DescFile): void {
  const toRoot = "../".repeat(file.name.split("/").length);
  f.preamble(file);
  f.print(`import * as wire from "${toRoot}src/wire/message.ts";`);
  f.print(`import { type RpcMethod, rpcMethod } from "${toRoot}src/wire/rpc.ts";`);
  const messages = sortByDependency(file.messages);
  for (const enumeration of [...file.enums, ...messages.flatMap(({ nestedEnums }) => nestedEnums)]) {
    generateEnum(f, enumeration);
  }
  for (const message of messages) {
    generateMessage(f, message);
  }
  for (const method of file.services.flatMap(({ methods }) => methods)) {
    generateMethod(f, method);
  }
}

function generateEnum(f: GeneratedFile, desc: DescEnum): void {
  const name = nameOf(desc);
  f.print();
  f.print(f.jsDoc(desc));
  f.print(`export const ${name} = {`);
  for (const { localName, number } of desc.values) {
    f.print(`  ${localName}: ${number},`);
  }
  f.print("} as const;");
  f.print(`export type ${name} = (typeof ${name})[keyof typeof ${name}];`);
}

/** The members of a oneof become optional fields. They are written in the order of their declaration. */
function generateMessage(f: GeneratedFile, desc: DescMessage): void {
  const name = nameOf(desc);
  f.print();
  f.print(f.jsDoc(desc));
  f.print(`export interface ${name} {`);
  for (const field of desc.fields) {
    const type = typeOf(field);
    f.print(`  ${field.localName}${isOptional(field) ? `?: ${type} | undefined` : `: ${type}`};`);
  }
  f.print("}");
  f.print(`export const ${name}: wire.MessageType<${name}> = ${pure} wire.messageType<${name}>({`);
  for (const field of desc.fields) {
    f.print(`  ${field.localName}: ${tableEntryOf(field)},`);
  }
  f.print("});");
}

function generateMethod(f: GeneratedFile, desc: DescMethod): void {
  const input = nameOf(desc.input);
  const output = nameOf(desc.output);
  const call = `rpcMethod("${desc.parent.typeName}", "${desc.name}", ${input}, ${output})`;
  f.print();
  f.print(f.jsDoc(desc));
  f.print(`export const ${safeIdentifier(desc.localName)}: RpcMethod<${input}, ${output}> = ${pure} ${call};`);
}

function isOptional(field: DescField): boolean {
  return field.presence === FeatureSet_FieldPresence.EXPLICIT;
}

function typeOf(field: DescField): string {
  if (field.fieldKind === "map") {
    return "Record<string, string>";
  }
  const desc = field.message ?? field.enum;
  const type = desc ? nameOf(desc) : scalarOf(field).type;
  return field.fieldKind === "list" ? `${type}[]` : type;
}

function tableEntryOf(field: DescField): string {
  if (field.fieldKind === "map") {
    const isStringMap = field.mapKey === ScalarType.STRING && field.scalar === ScalarType.STRING;
    return isStringMap ? call("map", field.number) : throwUnsupported(field);
  }
  if (field.fieldKind === "list") {
    return field.packed ? throwUnsupported(field) : call("repeated", singleEntryOf(field));
  }
  return isOptional(field) && !field.message ? call("optional", singleEntryOf(field)) : singleEntryOf(field);
}

function singleEntryOf(field: DescField): string {
  if (field.message) {
    return call("message", field.number, nameOf(field.message));
  }
  return call(field.enum ? `enumeration<${nameOf(field.enum)}>` : scalarOf(field).field, field.number);
}

function call(name: string, ...args: (string | number)[]): string {
  return `${pure} wire.${name}(${args.join(", ")})`;
}

function scalarOf(field: DescField): { field: string; type: string } {
  return scalars[field.scalar as ScalarType] ?? throwUnsupported(field);
}

function throwUnsupported(field: DescField): never {
  throw new Error(`${field} has a type that src/wire/message.ts does not implement`);
}

function nameOf({ name, parent }: DescMessage | DescEnum): string {
  return parent ? `${nameOf(parent)}_${name}` : name;
}

/** A table must come after those of the messages that it contains. */
function sortByDependency(messages: readonly DescMessage[]): DescMessage[] {
  const ordered = new Set<DescMessage>();
  function visit(message: DescMessage, path: readonly DescMessage[]): void {
    if (path.includes(message)) {
      throw new Error(`${message} is recursive, which src/wire/message.ts does not implement`);
    }
    for (const inner of message.fields.flatMap((field) => field.message ?? [])) {
      visit(inner, [...path, message]);
    }
    ordered.add(message);
  }
  for (const message of messages) {
    visit(message, []);
  }
  return [...ordered];
}

runNodeJs(
  createEcmaScriptPlugin({
    name: "protoc-gen-wire",
    version: "v1",
    generateTs(schema) {
      for (const file of schema.files) {
        generateFile(schema.generateFile(`${file.name}_wire.ts`), file);
      }
    },
  }),
);
