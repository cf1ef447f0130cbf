import * as rpc from "../../gen/danube_schema/schema_registry_wire.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { parseTopic } from "../cluster/names/topic-name.ts";
import { runWithTimeout } from "../cluster/operations/operation-timeout.ts";
import { closedError } from "../errors.ts";
import { makeSerializable } from "../lib/bigint-json.ts";
import { utf8 } from "../lib/bytes.ts";
import { checkInteger } from "../lib/check.ts";
import { withoutOutline } from "../schema/json/outline-link.ts";
import { checkSubject, maxVersion, type SchemaType } from "../schema/schema.ts";
import {
  checkCheckOptions,
  checkCompatibility,
  checkRegisterOptions,
  checkSchemaId,
  checkValidationOptions,
  definitionText,
} from "./check.ts";
import type { RegistryClient } from "./registry-client.ts";
import { defaultCreatedBy } from "./resolve.ts";
import type { Compatibility, Schemas } from "./schemas.ts";
import { createTopicSchemas } from "./topic-schemas.ts";

export interface SchemasContext {
  readonly options: { readonly createTimeoutMs: number };
  readonly cluster: Cluster;
  readonly registry: RegistryClient;
  readonly closing: AbortSignal;
}

/** Creates `danube.schemas`. */
export function createSchemas(context: SchemasContext): Schemas {
  const { cluster, closing } = context;
  const { registry, resolver } = context.registry;
  const timeoutMs = context.options.createTimeoutMs;
  const topics = createTopicSchemas(cluster, registry);

  /** Runs `operation` until the call times out or the client closes. */
  async function inTime<T>(name: string, operation: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (closing.aborted) {
      throw closedError("the client");
    }
    return runWithTimeout(cluster, { name, timeoutMs, closing }, operation);
  }

  return {
    async register(subject, options) {
      checkSubject(subject);
      checkRegisterOptions(options);
      const { type, description = "", createdBy = defaultCreatedBy, tags = [] } = options;
      const definition = definitionText(options);
      const registration = await inTime(`register ${subject}`, (signal) =>
        registry.register(subject, { type, definition }, { description, createdBy, tags }, signal),
      );
      resolver.invalidate(subject);
      return registration;
    },
    async get(schemaId, version) {
      checkSchemaId(schemaId);
      if (version !== undefined) {
        checkInteger("version", version, 1, maxVersion);
      }
      return inTime(`get schema ${schemaId}`, (signal) => registry.get(schemaId, version, signal));
    },
    async latest(subject) {
      checkSubject(subject);
      return inTime(`get latest version of ${subject}`, (signal) => registry.latest(subject, signal));
    },
    async versions(subject) {
      checkSubject(subject);
      return [...(await inTime(`list versions of ${subject}`, (signal) => registry.versions(subject, signal)))];
    },
    async check(subject, options) {
      checkSubject(subject);
      checkCheckOptions(options);
      const { type, compatibility } = options;
      const request = {
        subject,
        schemaType: type,
        ...(compatibility !== undefined && { compatibilityMode: compatibility }),
      };
      const check = (form: string) =>
        inTime(`check ${subject}`, (signal) =>
          registry.call(
            rpc.checkCompatibility,
            { ...request, newSchemaDefinition: utf8.encode(form) },
            subject,
            signal,
          ),
        );
      const definition = definitionText(options);
      const { isCompatible, errors } = await check(definition);
      // `register` tries the form without an outline too.
      const plain = isCompatible ? definition : withoutOutline(definition);
      return plain !== definition && (await check(plain)).isCompatible
        ? { compatible: true, errors: [] }
        : { compatible: isCompatible, errors: [...errors] };
    },
    async setCompatibility(subject, compatibilityMode) {
      checkSubject(subject);
      checkCompatibility(compatibilityMode);
      await inTime(`set compatibility of ${subject}`, (signal) =>
        registry.call(rpc.setCompatibilityMode, { subject, compatibilityMode }, subject, signal),
      );
      resolver.invalidate(subject);
    },
    // Deletes are soft. A permanent one frees the version number for another definition, which running consumers would
    // then decode with the one that they have cached.
    async delete(subject, version) {
      checkSubject(subject);
      checkInteger("version", version, 1, maxVersion);
      await inTime(`delete version ${version} of ${subject}`, (signal) =>
        registry.call(rpc.deleteSchemaVersion, { subject, version }, subject, signal),
      );
      resolver.invalidate(subject);
    },
    async deleteSubject(subject) {
      checkSubject(subject);
      await inTime(`delete ${subject}`, (signal) => registry.call(rpc.deleteSubject, { subject }, subject, signal));
      resolver.invalidate(subject);
    },
    async subjects() {
      const { subjects } = await inTime("list subjects", (signal) =>
        registry.call(rpc.listSubjects, {}, "all subjects", signal),
      );
      return subjects.map(({ subject, schemaId, schemaType, latestVersion, compatibilityMode, tags }) =>
        makeSerializable({
          subject,
          schemaId,
          type: schemaType as SchemaType,
          latestVersion,
          compatibility: compatibilityMode as Compatibility,
          tags: [...tags],
        }),
      );
    },
    async configureTopic(topic, options) {
      topic = parseTopic(topic);
      checkValidationOptions(options, ["subject"]);
      checkSubject(options.subject);
      await inTime(`set schema of ${topic}`, (signal) => topics.configure(topic, options, signal));
    },
    async validationPolicy(topic, options) {
      topic = parseTopic(topic);
      checkValidationOptions(options);
      await inTime(`set validation policy of ${topic}`, (signal) => topics.setValidation(topic, options, signal));
    },
    async ofTopic(topic) {
      topic = parseTopic(topic);
      return inTime(`get schema of ${topic}`, (signal) => topics.schemaOf(topic, signal));
    },
    async topicConfig(topic) {
      topic = parseTopic(topic);
      return inTime(`get schema settings of ${topic}`, (signal) => topics.config(topic, signal));
    },
  };
}
