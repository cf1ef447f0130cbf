import { Code, ConnectError } from "@connectrpc/connect";
import { withoutPartition } from "../../cluster/names/topic-name.ts";
import { compareUtf8 } from "./json.ts";
import type { SchemaStore } from "./store.ts";

export const validationPolicies = ["none", "warn", "enforce"] as const;

/** The subject of a topic, and how its messages are validated. */
export interface SchemaBinding {
  readonly subject: string;
  readonly policy: (typeof validationPolicies)[number];
  readonly checksPayload: boolean;
}

/** The schema bindings of a cluster's topics. All partitions of a topic share one binding. */
export class SchemaBindings {
  readonly #schemas: SchemaStore;
  readonly #bindings = new Map<string, SchemaBinding>();

  constructor(schemas: SchemaStore) {
    this.#schemas = schemas;
  }

  get(topic: string): SchemaBinding | undefined {
    return this.#bindings.size === 0 ? undefined : this.#bindings.get(withoutPartition(topic));
  }

  set(topic: string, binding: SchemaBinding): void {
    this.#bindings.set(withoutPartition(topic), binding);
  }

  /** Unbinds a deleted topic. Deleting one partition unbinds all of them. */
  delete(topic: string): void {
    this.#bindings.delete(withoutPartition(topic));
  }

  topicsOf(subject: string): string[] {
    return [...this.#bindings].flatMap(([topic, bound]) => (bound.subject === subject ? topic : [])).sort(compareUtf8);
  }

  /** Returns the reason why a new topic cannot be bound to a subject, if the subject has no active version. */
  findSubjectProblem(subject: string): string | undefined {
    return this.#schemas.find(subject)?.activeVersions.length
      ? undefined
      : `schema subject '${subject}' is not registered; register it first with \`danube schema register\``;
  }

  /**
   * Binds a topic that has just been created, without validation. Real brokers do this last, so the topic exists even
   * if this throws.
   */
  bindNewTopic(topic: string, subject: string | undefined): void {
    if (subject === undefined) {
      return;
    }
    const binding = this.get(topic) ?? { subject, policy: "none", checksPayload: false };
    const conflict = `topic '${topic}' is already bound to schema subject '${binding.subject}'`;
    const problem = this.findSubjectProblem(subject) ?? (binding.subject === subject ? undefined : conflict);
    if (problem !== undefined) {
      const message = `The broker unable to post the topic to metadata store, due to error: ${problem}`;
      throw new ConnectError(message, Code.Internal);
    }
    this.set(topic, binding);
  }

  /** Throws if an existing topic is bound to another subject than its producer's. An unbound topic stays unbound. */
  checkProducer(topic: string, subject: string | undefined): void {
    const bound = this.get(topic)?.subject;
    if (subject !== undefined && bound !== undefined && bound !== subject) {
      const message = `topic '${topic}' uses schema subject '${bound}', not '${subject}'`;
      throw new ConnectError(message, Code.FailedPrecondition);
    }
  }
}
