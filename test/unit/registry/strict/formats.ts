import type { Random } from "../../../support/random.ts";
import { generateAvroChange } from "./avro-changes.ts";
import type { Change } from "./change.ts";
import { createJsonChanges } from "./json-changes.ts";
import { libraries } from "./json-libraries.ts";

/** The generator of changes for each format. */
export const formats: Record<string, (random: Random) => Change> = {};
for (const encoding of ["datum", "container", "json", "plain-json"] as const) {
  formats[`Avro ${encoding}`] = (random) => generateAvroChange(encoding, random);
}
for (const [name, library] of Object.entries(libraries)) {
  formats[name] = await createJsonChanges(library);
}
