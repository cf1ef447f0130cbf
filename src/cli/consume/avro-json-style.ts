import avsc from "avsc";
import { NamedLogicalType } from "../../schema/avro/types.ts";

const { ArrayType, MapType, RecordType, WrappedUnionType } = avsc.types;

/** The encoding that a part of a payload suggests. `"digits"` is a decimal of scale 0, which is plausible in both. */
type Evidence = "avro" | "plain" | "digits";

/**
 * Creates a function that recognizes plain JSON by its decimals. Decoding such a payload as Avro JSON would not fail,
 * because `"12.30"` is also a valid byte string. Decimals of scale 0 indicate plain JSON only until a payload in Avro
 * JSON has arrived.
 */
export function createPlainJsonDetector(type: avsc.Type): (json: unknown) => boolean {
  let hasSeenAvroJson = false;
  return (json) => {
    const evidence = new Set(collectEvidence(type, json));
    if (evidence.has("avro")) {
      hasSeenAvroJson = true;
      return false;
    }
    return evidence.has("plain") || (evidence.has("digits") && !hasSeenAvroJson);
  };
}

/** Whether the decimals of a payload prove that it is plain JSON. */
export function hasDecimalPoints(type: avsc.Type, json: unknown): boolean {
  const evidence = collectEvidence(type, json);
  return evidence.includes("plain") && !evidence.includes("avro");
}

function collectEvidence(type: avsc.Type, json: unknown): Evidence[] {
  if (typeof json === "string" && type instanceof NamedLogicalType && type.attributes.logicalType === "decimal") {
    if (type.attributes.scale) {
      return [/^-?\d+\.\d+$/.test(json) ? "plain" : "avro"];
    }
    return [/^(0|-?[1-9]\d*)$/.test(json) ? "digits" : "avro"];
  }
  if (typeof json === "string" && type instanceof WrappedUnionType) {
    // Avro's JSON encoding has a bare value too, if a renamed field has become optional.
    const branches = type.types.filter(({ typeName }) => typeName !== "null");
    return branches.length === 1 ? branches.flatMap((branch) => collectEvidence(branch, json)) : [];
  }
  if (typeof json !== "object" || json === null) {
    return [];
  }
  if (type instanceof WrappedUnionType) {
    return type.types.some(({ branchName = "" }) => Object.hasOwn(json, branchName)) ? ["avro"] : [];
  }
  if (type instanceof RecordType) {
    return type.fields.flatMap((field) => {
      const name = [field.name, ...field.aliases].find((candidate) => Object.hasOwn(json, candidate));
      return name === undefined ? [] : collectEvidence(field.type, json[name as keyof object]);
    });
  }
  const itemType = type instanceof ArrayType ? type.itemsType : type instanceof MapType ? type.valuesType : undefined;
  return itemType ? Object.values(json).flatMap((item) => collectEvidence(itemType, item)) : [];
}
