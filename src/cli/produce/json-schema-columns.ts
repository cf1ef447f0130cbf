import {
  type Alternative,
  expandAlternatives,
  matches,
  parseDefinition,
  valuesOf,
} from "../../schema/json/evolution-schema.ts";
import { allowsType, enumValuesOf, typeOf, typesOf } from "../../schema/json/evolution-values.ts";
import { unenforcedKeyword } from "../../schema/json/standard/constraints.ts";
import { formatNames } from "./columns.ts";
import { type ColumnTypes, isDescribed, matchColumns } from "./header-columns.ts";

/** Holds a copy of `format`, which `parseDefinition` drops for the drafts that do not validate formats. */
const timeFormat = "x-time-format";
/** The validated formats for which `""` is valid. */
const emptyFormats: readonly unknown[] = ["json-pointer", "regex", "uri-reference", "uri-template"];

/** Expands a JSON Schema into the alternatives for a record. */
function parseForms(definition: string): Alternative[] {
  const annotated: unknown = JSON.parse(definition, (_, node) => {
    if (node?.[unenforcedKeyword]) {
      return { ...node, ...node[unenforcedKeyword] };
    }
    return node?.format === "date" || node?.format === "date-time" ? { ...node, [timeFormat]: node.format } : node;
  });
  return expandAlternatives(parseDefinition(JSON.stringify(annotated)));
}

/** Returns a warning if a JSON Schema has properties, but describes no column of the header. */
export function describeUnmatchedHeader(definition: string, header: readonly string[]): string | undefined {
  const schemas = parseForms(definition).flat();
  const conditional = schemas.flatMap((schema) =>
    [schema["then"], schema["else"]].flatMap((branch) => expandAlternatives(branch).flat()),
  );
  const all = [...schemas, ...conditional];
  const properties = propertiesOf(all);
  const patterns = all.flatMap((schema) => Object.keys(schema["patternProperties"] ?? {}));
  const hasField = matchColumns(header, jsonSchemaColumnTypes(definition)).some(
    (column) =>
      isDescribed(column) || properties.has(column.name) || patterns.some((pattern) => matches(pattern, column.name)),
  );
  return properties.size === 0 || hasField
    ? undefined
    : `no column of the header matches a property of the schema: columns are ${formatNames(header)}, properties are ${formatNames([...properties])}; rename the columns, or consumers will not find the values`;
}

/** Derives column types from the properties of a JSON Schema. */
export function jsonSchemaColumnTypes(definition: string): ColumnTypes {
  const forms = parseForms(definition);
  const typesOfColumn = (name: string | undefined): string[] =>
    forms
      .flatMap((form) =>
        expandAlternatives({
          allOf: form.map(
            (schema) => (name === undefined ? undefined : schema.properties?.[name]) ?? schema["additionalProperties"],
          ),
        }),
      )
      .flatMap(typesOfForm);
  // All other names have the same types, which are derived once, because a malformed header can have very many names.
  const properties = propertiesOf(forms.flat());
  const additionalTypes = typesOfColumn(undefined);
  return {
    fieldNames: [...properties],
    typesOf: (name) => (properties.has(name) ? typesOfColumn(name) : additionalTypes),
  };
}

function propertiesOf(schemas: Alternative): Set<string> {
  return new Set(schemas.flatMap((schema) => Object.keys(schema.properties ?? {})));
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
