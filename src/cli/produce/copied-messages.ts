import { Buffer } from "node:buffer";
import type { Danube } from "../../client/danube.ts";
import type { ProducerOptions } from "../../producer/options.ts";
import type { Producer } from "../../producer/types.ts";
import { isContainer } from "../../schema/avro/container.ts";
import { isDecimal } from "../../schema/numbers/decimal-text.ts";
import type { DumpedSchema } from "../consume/dump-schemas.ts";
import { isJsonPayload } from "../json-payload.ts";
import { withPackage } from "../optional-package.ts";
import { copyVersion } from "./copied-schemas.ts";

/** How to publish a message of a dump. */
interface Copy {
  /** Not set if the message must go without its schema ID. */
  readonly producer?: Producer<Uint8Array>;
  /** Set if the payload had to be converted. */
  readonly data?: Uint8Array;
}

export type Copier = (schema: DumpedSchema, data: Uint8Array) => Promise<Copy>;

/**
 * Creates a producer for each schema version of a dump, and registers the version if it is missing. Danube's tools take
 * every payload with the ID of an Avro schema for a datum, so a container or JSON is converted, or loses the ID.
 */
export function createCopier(
  danube: Danube,
  options: Omit<ProducerOptions<Uint8Array>, "schema">,
  log: (text: string) => void,
): Copier {
  const versions = new Map<string, (data: Buffer) => Promise<Copy>>();
  const notices = new Set<string>();

  function logOnce(text: string): void {
    if (!notices.has(text)) {
      notices.add(text);
      log(text);
    }
  }

  async function createVersionCopier(dumped: DumpedSchema): Promise<(data: Buffer) => Promise<Copy>> {
    const { type } = dumped;
    const subject = escapeSubject(dumped.subject);
    if (subject !== dumped.subject) {
      logOnce(`the registry does not accept the subject name ${dumped.subject}; using ${subject}`);
    }
    const version = await copyVersion(danube.schemas, { ...dumped, subject }, log);
    const producer = await danube.createProducer({
      ...options,
      schema: { subject, type, version, register: false, encode: (data: Uint8Array) => data },
    });
    let toDatum: ((data: Buffer) => Uint8Array | undefined) | undefined;

    return async (data) => {
      if (type === "number" && data.length === 8 && !isDecimal(data.toString())) {
        // The dump does not say whether the bytes are an integer or a double. Danube's tools reject them either way.
        logOnce(
          `binary numbers of ${subject} are published unchanged, and only this client reads them; to publish them as text, pass --schema int64:${subject} or --schema double:${subject}`,
        );
      }
      if (type !== "avro" || !(isContainer(data) || isJsonPayload(data))) {
        return { producer };
      }
      toDatum ??= await loadConverter(subject, version, dumped.definition);
      const datum = toDatum(data);
      if (!datum) {
        logOnce(
          `some messages cannot be converted to datums of version ${version} of ${subject} without loss; they are published unchanged, without a schema ID`,
        );
      }
      return datum ? { producer, data: datum } : {};
    };
  }

  async function loadConverter(subject: string, version: number, dumpedDefinition: string | undefined) {
    const load = () => import("./avro-datums.ts");
    const { createDatumConverter } = await withPackage("avsc", "converting Avro to datums requires", load);
    const { schemas } = danube;
    const fetchDefinition = async () =>
      (await schemas.get((await schemas.latest(subject)).schemaId, version)).definition;
    return createDatumConverter(subject, dumpedDefinition ?? (await fetchDefinition()));
  }

  return async (schema, data) => {
    const key = `${schema.subject} ${schema.fingerprint}`;
    const copy = versions.get(key) ?? (await createVersionCopier(schema));
    versions.set(key, copy);
    return copy(Buffer.from(data.buffer, data.byteOffset, data.byteLength));
  };
}

/** Percent-encodes what a dump's subject may contain, but the registry rejects, so that distinct names stay distinct. */
function escapeSubject(subject: string): string {
  return subject.replace(/^_|(?<=\.)\.|[/\p{White_Space}\p{Cc}]/gu, (character) =>
    Buffer.from(character).toString("hex").toUpperCase().replace(/../g, "%$&"),
  );
}
