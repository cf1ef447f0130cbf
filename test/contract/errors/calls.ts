import type { Danube, Subscription } from "@danube-messaging/client";
import { type Attempt, type RowContext, type Rpc, registryRpcs } from "./row.ts";
import type { Tamper } from "./wire.ts";

/** Fixtures that exist before the call under test. */
export interface CallFixture {
  topic: string;
  subject: string;
  schemaId: bigint;
  /** For calls that accept a timeout. */
  createTimeoutMs?: number;
}

/** The client operation that triggers each RPC. Other RPCs that the operation makes are not under test. */
export const calls: Record<Rpc, (danube: Danube, prepared: CallFixture) => Promise<unknown>> = {
  TopicLookup: (danube, { topic, createTimeoutMs }) =>
    danube.createProducer({ topic, name: "judged", createTimeoutMs }),
  TopicPartitions: (danube, { topic, createTimeoutMs }) =>
    danube.createProducer({ topic: `${topic}-p`, partitions: 1, createTimeoutMs }),
  CreateProducer: (danube, { topic, createTimeoutMs }) =>
    danube.createProducer({ topic, name: "judged", createTimeoutMs }),
  SendMessage: () => Promise.reject(new Error("use sending() to test SendMessage")),
  Subscribe: subscribing,
  ReceiveMessages: subscribing,
  Ack: () => Promise.reject(new Error("use acknowledging() to test Ack")),
  HealthCheck: (danube) => danube.ready(),
  RegisterSchema: ({ schemas }, { subject }) => schemas.register(`${subject}-new`, { type: "string" }),
  GetSchema: ({ schemas }, { schemaId }) => schemas.get(schemaId),
  GetLatestSchema: ({ schemas }, { subject }) => schemas.latest(subject),
  ListVersions: ({ schemas }, { subject }) => schemas.versions(subject),
  CheckCompatibility: ({ schemas }, { subject }) => schemas.check(subject, { type: "string" }),
  DeleteSchemaVersion: ({ schemas }, { subject }) => schemas.delete(subject, 1),
  DeleteSubject: ({ schemas }, { subject }) => schemas.deleteSubject(subject),
  SetCompatibilityMode: ({ schemas }, { subject }) => schemas.setCompatibility(subject, "full"),
  ConfigureTopicSchema: ({ schemas }, { topic, subject }) => schemas.configureTopic(topic, { subject, policy: "warn" }),
  UpdateTopicValidationPolicy: ({ schemas }, { topic }) => schemas.validationPolicy(topic, { policy: "warn" }),
  GetTopicSchemaConfig: ({ schemas }, { topic }) => schemas.topicConfig(topic),
  ListSubjects: ({ schemas }) => schemas.subjects(),
};

function subscribing(
  danube: Danube,
  { topic, createTimeoutMs }: Pick<CallFixture, "topic" | "createTimeoutMs">,
): Promise<Subscription<Uint8Array>> {
  return danube.subscribe({ topic, subscription: "judged", name: "judged", createTimeoutMs });
}

/** Makes the client call `rpc`, with its calls modified by `tampers`. */
export async function prepareCall(context: RowContext, rpc: Rpc, tampers: readonly Tamper[] = []): Promise<Attempt> {
  if (rpc === "SendMessage") {
    return sending(context, tampers);
  }
  if (rpc === "Ack") {
    return acknowledging(context, tampers);
  }
  const prepared = await prepare(context, rpc);
  const danube = context.connect(tampers);
  context.armed();
  return { result: calls[rpc](danube, prepared), passes: pass(tampers) };
}

/** Makes the client send one message to a new reliable topic. */
export async function sending(context: RowContext, tampers: readonly Tamper[] = []): Promise<Attempt> {
  const topic = context.topic();
  const danube = context.connect(tampers);
  const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
  const arrivals = await context.read(topic);
  context.armed();
  const text = "the message";
  return { result: send(text), passes: pass(tampers), sent: { text, arrivals } };
}

/** What the next consumer in this process receives first, and how many redeliveries it has discarded by then. */
const afterAck = {
  failed: { text: "the next one", duplicates: 1 },
  applied: { text: "the next one", duplicates: 0 },
  // A redelivery after a confirmed Ack looks like a seek, so it is handled again.
  ignored: { text: "the message", duplicates: 0 },
};

/** Makes the client acknowledge one message. Expects no error to be reported, and the Ack to end as `ack` says. */
export async function acknowledging(
  context: RowContext,
  tampers: readonly Tamper[] = [],
  ack: keyof typeof afterAck = "failed",
): Promise<Attempt> {
  const topic = context.topic();
  const { send } = await context.other().createProducer({ topic, dispatch: "reliable" });
  const subscription = await subscribing(context.connect(tampers), { topic });
  await send("the message");
  context.armed();

  async function acknowledge(): Promise<void> {
    await subscription.run(() => {}, { limit: 1 });
    await subscription.close();
    await send("the next one");
    const next = await subscribing(context.other(), { topic });
    for await (const message of next.messages({ limit: 1 })) {
      const { duplicates } = next.status();
      if (message.text() !== afterAck[ack].text || duplicates !== afterAck[ack].duplicates) {
        throw new Error(`the next consumer received "${message.text()}" after ${duplicates} redeliveries`);
      }
    }
  }
  return { result: acknowledge(), passes: true };
}

/**
 * Sends until the broker rejects a message, and returns that send. Changes made by operators and other clients take a
 * moment to reach the topic's owner.
 */
export async function sendUntilRejected(
  context: RowContext,
  send: (text: string) => Promise<unknown>,
): Promise<{ text: string; result: Promise<unknown> }> {
  const endsAt = Date.now() + 10_000;
  for (let i = 0; ; i++) {
    const text = `message ${i}`;
    const rejected = context.wire.failed("SendMessage").then(() => true);
    const result = send(text);
    const accepted = result.then(
      () => false,
      () => true,
    );
    if ((await Promise.race([rejected, accepted])) || Date.now() > endsAt) {
      return { text, result };
    }
  }
}

/** Whether the call should succeed because the tampering ends after a limited number of calls. */
function pass(tampers: readonly Tamper[]): boolean {
  return tampers.length > 0 && tampers.every(({ times }) => times !== undefined);
}

async function prepare(context: RowContext, rpc: Rpc): Promise<CallFixture> {
  const prepared: CallFixture = { topic: context.topic(), subject: context.subject(), schemaId: 0n };
  const { topic, subject } = prepared;
  const isTopicRpc = /Topic.*(Schema|Policy)/.test(rpc);
  if (isTopicRpc || ["CreateProducer", "Subscribe", "ReceiveMessages"].includes(rpc)) {
    await context.other().createProducer({ topic, name: "other" });
  }
  if ((registryRpcs as readonly string[]).includes(rpc)) {
    prepared.schemaId = (await context.other().schemas.register(subject, { type: "string" })).schemaId;
  }
  if (isTopicRpc) {
    await context.other().schemas.configureTopic(topic, { subject, policy: "warn" });
  }
  return prepared;
}
