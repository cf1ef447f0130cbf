// Values shrink towards the first choice, which is therefore the simplest one.
import * as fc from "fast-check";
import type {
  ClusterSpec,
  PublisherSpec,
  RequesterSpec,
  Scenario,
  ScenarioEvent,
  ScriptDisruption,
  ScriptSpec,
  ServiceSpec,
  TopicSpec,
} from "./scenario.ts";

/** Repeat a choice to make it more likely. */
const oneOf = fc.constantFrom;
const rarely = oneOf(false, false, false, true);
const often = oneOf(false, true);
const link = oneOf("lan", "lan", "lan", "wan", "dsl", "mobile");
const index = fc.nat(5);
const outageS = oneOf(1, 3, 8, 15, 25, 45, 90);

const cluster: fc.Arbitrary<ClusterSpec> = fc.record({
  brokers: oneOf(1, 3, 3),
  bugs: often,
  tokenLifetimeS: oneOf(null, null, 10, 60),
  proxy: oneOf(false, false, false, true, true),
});

const topic: fc.Arbitrary<TopicSpec> = fc.record({
  dispatch: oneOf("reliable", "reliable", "non-reliable"),
  partitions: oneOf(0, 0, 2, 3),
  hasSchema: rarely,
});

const publisher: fc.Arbitrary<PublisherSpec> = fc.record({
  link,
  lifetime: oneOf("long", "long", "lazy", "per-message"),
  order: oneOf("partition", "key", "none"),
  maxInFlight: oneOf(256, 256, 4),
  resend: oneOf("always", "always", "always", "never"),
  deduplicate: often,
  listsSubscriptions: rarely,
  timeoutS: oneOf(60, 60, 60, 5),
  messages: oneOf(1, 5, 15, 40, 80, 80, 150, 400),
  intervalMs: oneOf(0, 20, 100, 300, 1_000, 3_000, 15_000),
  bytes: oneOf(0, 0, 0, 0, 2_000, 32_768, 524_288),
  keys: oneOf(0, 1, 3, 50),
  ttlS: oneOf(null, null, null, 1, 20),
  resendAfterS: oneOf(null, null, null, 0, 10),
});

const service: fc.Arbitrary<ServiceSpec> = fc.record({
  link,
  type: oneOf("shared", "shared", "shared", "exclusive", "exclusive", "failover", "key-shared"),
  replicas: oneOf(1, 1, 2, 3),
  admin: often,
  deadLetter: oneOf<ServiceSpec["deadLetter"]>(false, false, false, true, true, true, "failing", "failing"),
  reader: oneOf("run", "run", "run", "loop"),
  concurrency: oneOf(1, 4, 10),
  order: oneOf("key", "partition", "none"),
  slowJobMs: oneOf(50, 500, 4_000, 12_000, 25_000, 40_000, 60_000),
  slowJobs: oneOf(0, 0, 1, 4, 12, 30),
  spread: often,
  failures: oneOf("none", "none", "transient", "persistent"),
});

const requester: fc.Arbitrary<RequesterSpec> = fc.record({
  link,
  requests: oneOf(1, 10, 60, 60),
  intervalMs: oneOf(0, 500, 2_000),
  timeoutS: oneOf(30, 10),
  replyMs: oneOf(0, 2_000),
});

const atS = fc.oneof(fc.nat(10), fc.nat(40), fc.nat(120));

/** Most steps of a creation are among the first few callbacks. */
const step = fc.oneof(fc.integer({ min: 1, max: 12 }), fc.integer({ min: 1, max: 60 }));
const disruption: fc.Arbitrary<ScriptDisruption | null> = fc.oneof(
  fc.constant(null),
  fc.record({ step, kind: fc.constant("close"), timeoutMs: oneOf(null, 20_000, 0) }),
  fc.record({ step, kind: fc.constant("abort"), afterMs: oneOf(0, 10, 500) }),
  fc.record({ step, kind: fc.constant("freeze"), forS: oneOf(2, 70, 70) }),
  fc.record({ step, kind: fc.constant("kill") }),
);

const script: fc.Arbitrary<ScriptSpec> = fc.record({
  disruption,
  link: oneOf("lan", "wan", "wan", "mobile"),
  atS,
  runs: oneOf(1, 1, 2),
  isLazy: oneOf(false, true, true),
  warmsUp: often,
  partitions: oneOf(0, 3),
  subscriptions: oneOf(0, 1, 2),
  admin: rarely,
  style: oneOf("await", "await", "close", "flush", "stream"),
  messages: oneOf(1, 3, 12, 12),
  intervalMs: oneOf(0, 1_000, 1_000),
  createTimeoutMs: oneOf(null, null, null, null, null, 500, 1_000, 2_000),
  sendTimeoutMs: oneOf(null, null, 400, 800),
  abortAfterMs: oneOf(null, null, null, null, 100),
});

const eventOf = <const Kind, Fields>(kind: Kind, fields: { [Key in keyof Fields]: fc.Arbitrary<Fields[Key]> }) =>
  fc.tuple(atS, fc.record<Fields>(fields)).map(([atS, values]) => ({ atS, kind, ...values }));

const deploy = eventOf("deploy", {
  service: index,
  overlapMs: fc.nat(80).map((tenths) => 100 * tenths),
  stopTimeoutS: oneOf(0, 5, 20),
  times: oneOf(1, 1, 3),
});
const operation: fc.Arbitrary<ScenarioEvent> = fc.oneof({ arbitrary: deploy, weight: 4 }, eventOf("grow", {}));

const move = eventOf("move", { partition: index, drainMs: fc.integer({ min: 20, max: 1_500 }) });

const fault: fc.Arbitrary<ScenarioEvent> = fc.oneof(
  eventOf("reset-link", { process: index, times: oneOf(1, 1, 8) }),
  eventOf("drop-link", { process: index }),
  eventOf("hang-link", { process: index, forS: outageS }),
  eventOf("pause-process", { process: index, forS: outageS }),
  eventOf("crash-replica", { service: index, forS: outageS }),
  move,
  { arbitrary: eventOf("kill-broker", { partition: index, forS: outageS, times: oneOf(1, 1, 3) }), weight: 2 },
  eventOf("suspend-broker", { partition: index, forS: outageS }),
  eventOf("block-sends", { forS: outageS }),
  eventOf("drain-topic", { forS: outageS }),
  eventOf("token-outage", { outage: oneOf("error", "no-token", "hang"), forS: outageS }),
);

/** Half of the scenarios have no fault, because the strictest invariants apply to those. */
const events = fc
  .tuple(fc.array(operation, { maxLength: 2 }), often, fc.array(fault, { minLength: 1, maxLength: 4 }))
  .map(([operations, hasFaults, faults]) => [...operations, ...(hasFaults ? faults : [])]);

const seed = fc.noShrink(fc.nat(9_999));

const application: fc.Arbitrary<Scenario> = fc.record({
  seed,
  // Fields shrink in this order, and fewer events make every later step faster.
  events,
  cluster,
  topic,
  publishers: fc.array(publisher, { minLength: 1, maxLength: 2 }),
  services: fc.array(service, { minLength: 1, maxLength: 2 }),
  requester: fc.tuple(oneOf(false, false, true), requester).map(([isPresent, spec]) => (isPresent ? spec : null)),
  script: fc.tuple(often, script).map(([isPresent, spec]) => (isPresent ? spec : null)),
});

/** Publishes without a pause for a few seconds, on a link where a fault is likely to find a message in flight. */
const busyPublisher: fc.Arbitrary<PublisherSpec> = fc
  .tuple(publisher, oneOf("wan", "mobile"), oneOf(5, 5, 60))
  .map(([spec, link, timeoutS]) => ({
    ...spec,
    link,
    timeoutS,
    lifetime: spec.lifetime === "lazy" ? "lazy" : "long",
    messages: 100,
    intervalMs: 35,
    bytes: 0,
  }));

/** Strikes while the publisher is busy. */
const publisherFault: fc.Arbitrary<ScenarioEvent> = fc
  .oneof({ arbitrary: fault, weight: 4 }, eventOf("drain-topic", { forS: outageS }))
  .filter(({ kind }) => kind !== "crash-replica")
  .map((event) => ({ ...event, atS: 1 + (event.atS % 3), ...("process" in event && { process: event.process % 2 }) }));

/** Without consumers, a scenario costs a fraction of the time, so the rare moments of publishing get more tries. */
const publishersOnly: fc.Arbitrary<Scenario> = fc
  .record({
    seed,
    events: fc.array(publisherFault, { maxLength: 2 }),
    cluster,
    topic,
    publisher: busyPublisher,
    script,
  })
  .map(({ publisher, script, ...rest }) => ({
    ...rest,
    publishers: [{ ...publisher, listsSubscriptions: false }],
    services: [],
    requester: null,
    script: { ...script, atS: script.atS % 4 },
  }));

/** Keeps a rate that its link can only just carry, so a message that waits out an outage has no time to register. */
const steadyPublisher: fc.Arbitrary<PublisherSpec> = fc
  .tuple(publisher, oneOf({ link: "wan", intervalMs: 250 } as const, { link: "mobile", intervalMs: 450 } as const))
  .map(([spec, pace]) => ({
    ...spec,
    ...pace,
    isSteady: true,
    bytes: 0,
    listsSubscriptions: false,
    resendAfterS: null,
  }));

const withoutConsumers = { services: fc.constant<ServiceSpec[]>([]), requester: fc.constant(null) };

/** An outage that outlasts the send timeout. The topic first leaves the seed, so that a lookup needs two brokers. */
const longOutage: fc.Arbitrary<Scenario> = fc.record({
  seed,
  events: eventOf("kill-broker", { partition: index, forS: oneOf(8, 15), times: oneOf(1) }).map((event) => [
    { atS: 0, kind: "move", partition: 0 } as const,
    { ...event, atS: 3 },
  ]),
  cluster,
  topic: topic.map((spec) => ({ ...spec, partitions: 0 })),
  publishers: steadyPublisher.map((spec): PublisherSpec[] => [
    { ...spec, lifetime: "long", timeoutS: 5, messages: 220 },
  ]),
  ...withoutConsumers,
});

/** A topic moves while a service publishes with one producer, or with one per job. */
const plannedMove: fc.Arbitrary<Scenario> = fc.record({
  seed,
  events: move.map((event) => [{ ...event, atS: 5 }]),
  cluster: cluster.map((spec) => ({ ...spec, brokers: 3 })),
  topic: topic.map((spec) => ({ ...spec, partitions: 0 })),
  publishers: fc
    .tuple(steadyPublisher, oneOf("long", "per-message"))
    .map(([spec, lifetime]) => [{ ...spec, lifetime, messages: 40 }]),
  ...withoutConsumers,
});

/** A service is deployed while its replicas have a backlog. */
const busyDeploy: fc.Arbitrary<Scenario> = fc.record({
  seed,
  events: deploy.map((event) => [{ ...event, atS: 2, stopTimeoutS: 20, times: 1 }]),
  cluster,
  topic,
  publishers: publisher.map((spec) => [{ ...spec, messages: 30, intervalMs: 100, bytes: 0, keys: 50 }]),
  services: fc
    .tuple(service, oneOf("shared", "exclusive", "key-shared"))
    .map(([spec, type]): ServiceSpec[] => [
      { ...spec, type, replicas: 1, concurrency: 1, slowJobs: 30, slowJobMs: 500, spread: false, failures: "none" },
    ]),
  requester: fc.constant(null),
});

/** An owner stays down until its topic has failed over. Only that loses a log, and few other scenarios get there. */
const failover: fc.Arbitrary<Scenario> = fc.record({
  seed,
  events: fc
    .tuple(
      eventOf("kill-broker", { partition: index, forS: oneOf(45), times: oneOf(1) }),
      fc.array(fc.oneof(move, deploy, fault), { maxLength: 1 }),
    )
    .map(([kill, others]) => [{ ...kill, atS: kill.atS % 30 }, ...others]),
  cluster: cluster.map((spec) => ({ ...spec, brokers: 3, bugs: true })),
  topic: topic.map((spec): TopicSpec => ({ ...spec, dispatch: "reliable" })),
  publishers: publisher.map((spec) => [{ ...spec, messages: 80, intervalMs: 1_000, bytes: 0 }]),
  services: service.map((spec) => [spec]),
  requester: fc.constant(null),
});

export const scenarios: fc.Arbitrary<Scenario> = fc
  .oneof(
    { arbitrary: publishersOnly, weight: 6 },
    { arbitrary: application, weight: 4 },
    longOutage,
    plannedMove,
    busyDeploy,
    failover,
  )
  .map(feasible)
  .map(withReplica)
  .map(withLongJob);

const replicaDelaysMs = [0, 10, 40, 200, 760];

/** Adds a replica to half of the scripts on a cluster. The seed decides, so that the scenarios keep their numbers. */
function withReplica(scenario: Scenario): Scenario {
  const { seed, cluster, script } = scenario;
  const replicaAfterMs = replicaDelaysMs[seed % (2 * replicaDelaysMs.length)];
  return script && cluster.brokers > 1 && replicaAfterMs !== undefined
    ? { ...scenario, script: { ...script, replicaAfterMs } }
    : scenario;
}

/** Gives half of the shared services without slow jobs a long one, and a replica to which they can hand messages back. */
function withLongJob(scenario: Scenario): Scenario {
  const services = scenario.services.map((spec) =>
    spec.type === "shared" && spec.slowJobs === 0 && scenario.seed % 2 === 1
      ? { ...spec, replicas: Math.max(2, spec.replicas), slowJobs: 1, slowJobMs: 40_000 }
      : spec,
  );
  return { ...scenario, services };
}

const maxBytesPerPublisher = 6_000_000;
const maxPublishingMs = 300_000;
const maxSlowWorkMs = 400_000;

/** Removes the combinations that no client could handle, and bounds the cost of a scenario. */
function feasible(scenario: Scenario): Scenario {
  // On this link, a window of large messages would take longer than the broker's acknowledgement timeout.
  const hasSlowDownlink = scenario.services.some(({ link }) => link === "mobile");
  const publishers = scenario.publishers.map((spec) => {
    // With a short timeout, only small messages are sure to get through in time. Without `ready()`, only a few are.
    const isPerMessage = spec.lifetime === "per-message";
    const bytes = Math.min(
      spec.bytes,
      isPerMessage || spec.timeoutS < 60 ? 2_000 : hasSlowDownlink ? 8_192 : spec.bytes,
    );
    const intervalMs = Math.max(spec.intervalMs, !isPerMessage ? 0 : spec.link === "lan" ? 20 : 1_000);
    // The invariants of a growth need the partition count of each producer, which a lazy one does not reveal.
    const lifetime =
      spec.lifetime === "lazy" && scenario.events.some(({ kind }) => kind === "grow") ? "long" : spec.lifetime;
    const limit = Math.min(maxBytesPerPublisher / bytes, maxPublishingMs / intervalMs);
    return { ...spec, lifetime, bytes, intervalMs, messages: Math.min(spec.messages, Math.floor(limit)) };
  });
  const services = scenario.services.map((spec) => ({
    ...spec,
    slowJobs: Math.min(spec.slowJobs, Math.floor(maxSlowWorkMs / spec.slowJobMs)),
  }));
  return { ...scenario, publishers, services };
}
