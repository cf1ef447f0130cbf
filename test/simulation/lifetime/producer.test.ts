import { describe, expect } from "vitest";
import type { ProducerOptions } from "../../../src/entries/main.ts";
import { scenario } from "../harness/scenario.ts";
import { abort, closing, closingClient, outage } from "./disruptions.ts";
import { disruptEveryStep } from "./every-step.ts";
import type { Context, Program } from "./program.ts";

// Injects an abort, close or broker outage between any two steps of a client. Every promise must settle as expected,
// nothing may leak, and whatever is still open must keep working.

/** Covers the life cycle of a producer: create, send, flush, close. */
function publish(options: Partial<ProducerOptions<string>> = {}, { killsOwner = false } = {}): Program["run"] {
  return async (context) => {
    const { danube, topic, track, controller } = context;
    const { signal } = controller;
    const producer = await track("createProducer", danube.createProducer<string>({ topic, signal, ...options }));
    context.producer = producer;
    if (!producer) {
      return;
    }
    await track("the first send", producer.send("0", { signal }));
    const sends = ["1", "2", "3"].map((key) => track(`send ${key}`, producer.send(key, { signal, key })));
    if (killsOwner) {
      context.killOwner();
    }
    const ready = track("ready", producer.ready());
    await track("flush", producer.flush());
    await Promise.all([...sends, ready]);
    await track("the last send", producer.send("4", { signal }));
    // ready() grants capacity, but the producer closes before it is used.
    await Promise.all([track("the last ready", producer.ready()), track("close", producer.close())]);
    context.producer = undefined;
  };
}

/** Covers the calls that need no producer. */
async function useRegistry({ danube, topic, track }: Context): Promise<void> {
  const { schemas } = danube;
  const subject = topic.replace("/default/", "");
  await track("ready", danube.ready());
  const registered = await track("register", schemas.register(subject, { type: "string" }));
  await track("get", schemas.get(registered?.schemaId ?? 1n));
  await track("latest", schemas.latest(subject));
  await track("versions", schemas.versions(subject));
  await track("check", schemas.check(subject, { type: "string" }));
  await track("setCompatibility", schemas.setCompatibility(subject, "full"));
  await track("subjects", schemas.subjects());
  await track("configureTopic", schemas.configureTopic(topic, { subject, policy: "warn" }));
  await track("validationPolicy", schemas.validationPolicy(topic, { policy: "none" }));
  await track("ofTopic", schemas.ofTopic(topic));
  await track("topicConfig", schemas.topicConfig(topic));
  await track("delete", schemas.delete(subject, 1));
}

const existingTopic = {};

const producers: Program[] = [
  { name: "a new topic", run: publish() },
  {
    name: "an existing topic, with a schema",
    existingTopic,
    run: (context) => publish({ schema: context.app.modules.text("orders") })(context),
  },
  {
    name: "the first lookup fails",
    async run(context) {
      const endFault = context.cluster.fault({ rpc: "TopicLookup", drop: "request" });
      await publish()(context).finally(endFault);
    },
  },
  { name: "the owner dies", existingTopic, run: publish({}, { killsOwner: true }) },
  {
    name: "the owner dies with many sends in flight",
    run: publish({ order: "none", dispatch: "reliable" }, { killsOwner: true }),
  },
  { name: "a slow token provider", slowToken: true, run: publish() },
  { name: "three partitions", run: publish({ partitions: 3 }) },
  { name: "transports that ignore aborts", ignoresAborts: true, run: publish({ partitions: 2 }) },
  { name: "transports that ignore aborts, with a slow token", ignoresAborts: true, slowToken: true, run: publish() },
];

const registry = { existingTopic, run: useRegistry } as const;
const others: Program[] = [
  { ...registry, name: "the default options" },
  { ...registry, name: "a slow token provider", slowToken: true },
  // Each of the two seeds may take one second longer than its timeout.
  { ...registry, name: "transports that ignore aborts", ignoresAborts: true, slackMs: 2_000 },
];

const title = "settles all promises and leaks no resources when $name";

describe.each(producers)("a producer: $name", (program) => {
  const disruptions = [abort, outage, ...closing("the producer", ({ producer }) => producer), ...closingClient];
  scenario.each(disruptions)(title, async (sim, disruption) => {
    expect(await disruptEveryStep(sim, program, disruption, 3)).toBeGreaterThan(5);
  });
});

describe.each(others)("ready() and registry calls: $name", (program) => {
  scenario.each([outage, ...closingClient])(title, async (sim, disruption) => {
    expect(await disruptEveryStep(sim, program, disruption, 2)).toBeGreaterThan(5);
  });
});
