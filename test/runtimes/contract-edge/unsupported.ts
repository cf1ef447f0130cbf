import { portableCases } from "../../contract/all-cases.ts";
import { avroCases } from "../../contract/avro.ts";
import { bufferReuseCases, interceptedBufferReuseCases } from "../../contract/buffer-reuse.ts";
import { cases } from "../../contract/cases.ts";
import { compatibilityCases } from "../../contract/compatibility.ts";
import type { Case } from "../../contract/fixture.ts";
import { registryCallCases, registryCases } from "../../contract/registry.ts";
import { schemaOfTopicCases } from "../../contract/schema-of-topic.ts";
import { schemaPolicyCases } from "../../contract/schema-policy.ts";
import { schemaVersionCases } from "../../contract/schema-versions.ts";
import { schemaCases } from "../../contract/schemas.ts";
import { topicSchemaCases } from "../../contract/topic-schemas.ts";
import type { Entry } from "./hosts.ts";

/** Cases that an entry point cannot support. They still run, and must fail with an error that matches `fails`. */
export interface Limitation {
  reason: string;
  fails: RegExp;
  cases: readonly string[];
}

const namesOf = (...groups: Case[][]) => groups.flat().map(({ name }) => name);

/** Applies to both Workers and edge functions. */
const anyEntry: readonly Limitation[] = [
  {
    reason: "Avro generates code at run time",
    fails: /Code generation from strings disallowed/,
    cases: namesOf(avroCases),
  },
];

const small: readonly Limitation[] = [
  {
    reason: "Avro generates code at run time",
    fails: /Code generation from strings disallowed|(edge|web)\/full/,
    cases: namesOf(avroCases),
  },
  {
    reason: "the publish-only build has no danube.schemas",
    fails: /(edge|web)\/full|got "UNSUPPORTED"/,
    cases: namesOf(
      ...[compatibilityCases, registryCases, registryCallCases, schemaCases, schemaOfTopicCases],
      ...[schemaPolicyCases, schemaVersionCases, topicSchemaCases],
    ),
  },
  {
    reason: "the publish-only build has no subscribe()",
    fails: /(edge|web)\/full|got "UNSUPPORTED"/,
    cases: portableCases
      .filter((testCase) => testCase.subscribes || ![...cases, ...bufferReuseCases].includes(testCase))
      .map(({ name }) => name),
  },
  {
    reason: "the publish-only build has no interceptors",
    fails: /(edge|web)\/full/,
    cases: namesOf(interceptedBufferReuseCases),
  },
];

/** The unsupported cases of each entry point. */
export const limitations: Readonly<Record<Entry, readonly Limitation[]>> = { full: anyEntry, small };
