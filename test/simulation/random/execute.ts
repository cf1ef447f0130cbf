import type { Programs } from "../harness/programs.ts";
import { simulate } from "../harness/simulation.ts";
import { applyEvent } from "./events.ts";
import type { History } from "./history.ts";
import { deadLetterTopic, idIn, scriptTopic } from "./messages.ts";
import { monitor, sampleBugStalls, sampleMs } from "./monitor.ts";
import { Publisher, plainPublisher } from "./publisher.ts";
import { RequestReply } from "./requests.ts";
import { isExclusive, type Scenario } from "./scenario.ts";
import { Script } from "./script.ts";
import { Service } from "./service.ts";
import { Stage } from "./stage.ts";

export interface Execution {
  readonly history: History;
  /** A checksum of all network traffic. */
  readonly trace: number;
  /** What a process or the scenario has thrown. The history then ends there. */
  readonly error?: Error;
}

/** How long the services must be idle to count as done. Covers a redelivery, and the discovery of a new partition. */
const idleMs = 75_000;
const ackTimeoutMs = 30_000;
/** The longest delay of a broker between a timed-out delivery and the next one. */
const maxBackoffMs = 60_000;
/** How long the final messages are published, if the services do not receive them. */
const resumeLimitMs = 90_000;
/** How long the services may stay busy after the last fault and the last message. */
const drainLimitMs = 3_600_000;
/** How long a process may take to reconnect after the final messages have unblocked its subscription. */
const reconnectLimitMs = 5_000;

export async function execute(scenario: Scenario, programs?: Programs): Promise<Execution> {
  const options = { seed: scenario.seed, limitMs: 4 * drainLimitMs, ...(programs && { programs }) };
  let stage: Stage | undefined;
  const error = await simulate(async (sim) => {
    stage = await Stage.start(sim, scenario);
    await runScenario(stage);
  }, options).catch((error: Error) => (stage ? error : Promise.reject(error)));
  const { history, sim } = stage as Stage;
  recordBrokerState(stage as Stage);
  return { history, trace: sim.trace(), ...(error && { error }) };
}

async function runScenario(stage: Stage): Promise<void> {
  const { sim, scenario, history } = stage;
  void monitor(stage);

  const services = scenario.services.map((_, index) => new Service(stage, index));
  const publishers = scenario.publishers.map((spec, index) => new Publisher(stage, `publisher-${index}`, spec));
  const requestReply = scenario.requester && new RequestReply(stage, scenario.requester);
  const script = scenario.script && new Script(stage, scenario.script);
  for (const application of [...services, ...publishers, requestReply]) {
    await application?.start();
  }

  history.startedAt = sim.now();
  await Promise.all([
    ...publishers.map((publisher) => publisher.publishAll()),
    requestReply?.requestAll(),
    script?.runAll(),
    ...scenario.events.map(async (event) => {
      await sim.sleep(1_000 * event.atS);
      await applyEvent(stage, services, event);
      history.eventsEndedAt = sim.now();
    }),
  ]);
  const quietMs = idleMs + redeliveryDelayMs(scenario);
  await untilIdle(stage, quietMs);
  history.quietAt = sim.now();
  // A stall can swallow one of the final messages, and thereby end before the next periodic sample.
  sampleBugStalls(stage);

  await Promise.all([
    publishUntilReceived(stage),
    ...publishers.map((publisher, index) => publisher.publish(scenario.publishers[index]?.messages ?? 0)),
    requestReply?.request("final"),
    script?.readAll(),
  ]);
  await untilIdle(stage, isEverythingHandled(stage) ? 2_000 : quietMs);
  await untilReconnected(stage);
  history.endedAt = sim.now();

  await Promise.all(services.map((service) => service.stop()));
  await Promise.all([...stage.actors].map((actor) => stage.exit(actor)));
}

/**
 * A broker does not notice a dropped connection, and keeps sending a share of the messages to its consumer. Each such
 * delivery waits for the ack timeout, and then for the backoff.
 */
function redeliveryDelayMs({ services, events }: Scenario): number {
  const sharedServices = services.filter((service) => !isExclusive(service));
  const drops = sharedServices.length === 0 ? 0 : events.filter(({ kind }) => kind === "drop-link").length;
  return drops * (ackTimeoutMs + maxBackoffMs);
}

/** Waits until no handler has run for `quietMs`, or until nothing is left to handle. */
async function untilIdle(stage: Stage, quietMs: number): Promise<void> {
  const { sim, history } = stage;
  const startedAt = sim.now();
  for (let busyAt = startedAt; sim.now() < startedAt + drainLimitMs; await sim.sleep(1_000)) {
    for (const { endedAt, process } of history.attempts) {
      busyAt = Math.max(busyAt, endedAt ?? process.stoppedAt ?? sim.now());
    }
    // Stall reports and late duplicates need time to appear, even if every message has been handled.
    if (sim.now() - busyAt >= Math.min(quietMs, isEverythingHandled(stage) ? 35_000 : quietMs)) {
      return;
    }
  }
  history.isStillBusy = true;
}

/** Gives unready processes time to recover from a broker stall that has only just ended. */
async function untilReconnected({ sim, history, actors }: Stage): Promise<void> {
  const deadline = Math.max(...history.bugStalls.map(({ to }) => to)) + reconnectLimitMs;
  while (sim.now() < deadline && [...actors].some(({ record }) => record.samples.at(-1)?.ready === false)) {
    await sim.sleep(sampleMs);
  }
}

function isEverythingHandled({ history: { sends, attempts }, scenario }: Stage): boolean {
  const succeeded = attempts.filter(({ result }) => result === "succeeded");
  return (
    new Set(succeeded.map(({ id, subscription }) => id + subscription)).size >= sends.length * scenario.services.length
  );
}

/** Publishes to every partition once a second, until every service has received such a message from each partition. */
async function publishUntilReceived(stage: Stage): Promise<void> {
  const { sim, history, scenario } = stage;
  const partitions = stage.partitions().length;
  const publisher = new Publisher(stage, "final", plainPublisher);
  await publisher.start();
  const pending: Promise<void>[] = [];
  const received = () =>
    new Set(
      history.attempts
        .filter(({ id }) => id.startsWith("final/"))
        .map(({ id, subscription }) => `${subscription} ${Number(id.split("/")[1]) % partitions}`),
    );
  const deadline = sim.now() + resumeLimitMs;
  while (received().size < partitions * scenario.services.length && sim.now() < deadline) {
    for (let i = 0; i < partitions; i++) {
      pending.push(publisher.publish(pending.length));
    }
    await sim.sleep(1_000);
  }
  await Promise.all(pending);
}

function recordBrokerState(stage: Stage): void {
  const { cluster, history } = stage;
  const storedIn = (partitions: string[]) =>
    partitions.flatMap((topic) => cluster.messages(topic).map(({ payload }) => ({ id: idIn(payload), topic })));
  if (cluster.calls("SetSubscriptionDispatchConfig") > 0) {
    // That of a fast stream. No service has more slots.
    history.largestWindow = 127;
  }
  history.stored.push(...storedIn(stage.partitions()));
  history.scriptStored.push(...storedIn(stage.partitions(scriptTopic)));
  for (const { subscription, payload, at } of cluster.consumed.toReversed()) {
    history.consumedAt.set(`${subscription} ${idIn(payload)}`, at);
  }
  for (const { subscription, payload } of cluster.overflowed) {
    history.overflowed.add(`${subscription} ${idIn(payload)}`);
  }
  for (const { payload, attributes } of cluster.messages(deadLetterTopic)) {
    history.deadLetters.push({ id: idIn(payload), subscription: attributes["x-original-subscription"] ?? "" });
  }
  for (const { messages, ...loss } of cluster.losses) {
    history.losses.push({ ...loss, ids: new Set(messages().map(({ message }) => idIn(message.payload))) });
  }
}
