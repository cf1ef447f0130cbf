import {
  type Alternative,
  expandAlternatives,
  matches,
  parseDefinition,
  valuesOf,
} from "../../schema/json/evolution-schema.ts";
import { allowsType, enumValuesOf, typeOf, typesOf } from "../../schema/json/evolution-values.ts";
import { unenforcedKeyword } from "../../schema/json/standard/constraints.ts";

/** Holds a copy of `format`, which `parseDefinition` drops for the drafts that do not validate formats. */
const timeFormat = "x-time-format";
/** The validated formats for which `""` is valid. */
const emptyFormats: readonly unknown[] = ["json-pointer", "regex", "uri-reference", "uri-template"];

/** Derives column types, as described in `ColumnTypes`, from the properties of a JSON Schema. */
export function jsonSchemaColumnTypes(definition: string): (name: string) => string[] {
  const annotated: unknown = JSON.parse(definition, (_, node) => {
    if (node?.[unenforcedKeyword]) {
      return { ...node, ...node[unenforcedKeyword] };
    }
    return node?.format === "date" || node?.format === "date-time" ? { ...node, [timeFormat]: node.format } : node;
  });
  const forms = expandAlternatives(parseDefinition(JSON.stringify(annotated)));
  return (name) =>
    forms
      .flatMap((form) =>
        expandAlternatives({
          allOf: form.map((schema) => schema.properties?.[name] ?? schema["additionalProperties"]),
        }),
      )
      .flatMap(typesOfForm);
}

function typesOfForm(form: Alternative): string[] {
  const values = enumValuesOf(form);
  if (values) {
    return values.flatMap((value) => {
      if (value === "") {
        return acceptsEmpty(form) ? "empty-string" : "nonempty-string";
      }
      return typeof value === "string" ? "nonempty-string" : typeOf(value);
    });
  }
  const strings = stringTypes(form);
  return form.some(({ type }) => type)
    ? typesOf(form).flatMap((type) => (type === "string" ? strings : type))
    : strings.filter((type) => type !== "string");
}

function stringTypes(form: Alternative): string[] {
  const [format] = valuesOf(form, timeFormat);
  if (format === "date-time") {
    // Schema generators describe a time without a zone as a date-time with a pattern.
    const mayBeLocal = valuesOf<string>(form, "pattern").some((pattern) => matches(pattern, "2026-07-01T10:00:00"));
    return mayBeLocal ? ["local-timestamp", "timestamp"] : ["timestamp"];
  }
  return [format === "date" ? "date" : acceptsEmpty(form) ? "string" : "nonempty-string"];
}

function acceptsEmpty(form: Alternative): boolean {
  const accepts = (schema: unknown): boolean => expandAlternatives(schema).some(acceptsEmpty);
  return (
    allowsType(form, "string") &&
    form.every(
      ({ enum: values = [""], minLength, pattern = "", format, not = false, if: condition, then, else: elseSchema }) =>
        values.includes("") &&
        !minLength &&
        matches(String(pattern), "") &&
        (format === undefined || emptyFormats.includes(format)) &&
        !accepts(not) &&
        (condition === undefined || accepts(accepts(condition) ? then : elseSchema)),
    )
  );
}
