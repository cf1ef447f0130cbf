import { expect } from "vitest";
import { z } from "zod";
import type { Rpc } from "../../../src/entries/testing.ts";
import type { Application } from "../harness/process.ts";
import { validToken } from "../harness/token-service.ts";
import { databaseDown, type Release, type Replica } from "./replica.ts";
import { deadLetter, type Job, type RoutineEvent, type Service, topic } from "./service.ts";

type Step = RoutineEvent["run"];

const outageMs = 120_000;
const brokerDefaults = {};
const streamCalls: Rpc[] = ["ReceiveMessages", "Ack", "Nack", "ExtendVisibility"];
const consumerCalls: Rpc[] = ["Subscribe", ...streamCalls];
const producerCalls: Rpc[] = ["CreateProducer", "SendMessage"];

const down = () => Promise.reject(databaseDown);
const bug = () => Promise.reject(new Error("bug"));
const failsEvery = (count: number) => (job: Job) => job.number % count === 0 && bug();
const failsOnce = (job: Job) => job.number === 10 && bug();
const slow = (ms: number) => (_: Job, app: Application, signal: AbortSignal) => app.sleep(ms, signal);

/** Many services use a dead-letter topic, unlike the example. */
const withTopic: Release = { subscribe: () => ({ deadLetter }) };
const crashes: Release = { wrap: () => ({ run: bug }) };
const throws: Release = { wrap: ({ run }) => ({ run: (_, options) => run(bug, options) }) };
const impatient: Release = {
  wrap: ({ run }) => ({ run: (handler, options) => run(handler, { ...options, retries: 3 }) }),
};

function during(fault: Service["fault"], ms = outageMs): Step {
  return async (service) => {
    service.fault = fault;
    await service.sim.sleep(ms);
    service.fault = undefined;
  };
}

function refuse(calls: Rpc[], ms = outageMs, status = { code: 7, message: "no binding grants the permission" }): Step {
  return async ({ cluster, sim }) => {
    const cures = calls.map((rpc) => cluster.fault({ rpc, ...status, times: 1e9 }));
    await sim.sleep(ms);
    cures.forEach((cure) => void cure());
  };
}

function together(...steps: Step[]): Step {
  return (service) => Promise.all(steps.map((step) => step(service)));
}

function inTurn(...steps: Step[]): Step {
  return async (service) => {
    for (const step of steps) {
      await step(service);
    }
  };
}

const wait =
  (ms: number): Step =>
  (service) =>
    service.sim.sleep(ms);
const deploy =
  (release?: Release): Step =>
  (service) =>
    service.deploy(release);
const scale =
  (count?: number): Step =>
  (service) =>
    service.scale(count ?? service.cell.replicas);
const setToken =
  (token: string): Step =>
  async (service) =>
    (service.token = token);
const newest = ({ replicas }: Service) => replicas.at(-1) as Replica;

/** Replaces at least ten replicas. */
async function deployRepeatedly(service: Service): Promise<void> {
  for (let replaced = 0; replaced < 10; replaced += service.cell.replicas) {
    await inTurn(deploy(), wait(3_000))(service);
  }
}

function freeze(frozenMs: number, runningMs: number, times: number): Step {
  return async (service) => {
    for (let i = 0; i < times; i++) {
      const { app } = newest(service);
      app.pause();
      await service.sim.sleep(frozenMs);
      app.resume();
      await service.sim.sleep(runningMs);
    }
  };
}

function schemaOf({ modules }: Application, version: 1 | 2) {
  const fields = { id: z.string(), customer: z.string(), total: z.number() };
  const schema = z.object(version === 1 ? fields : { ...fields, note: z.string().optional() });
  return modules.json("store-orders-value", { schema, register: "evolve" });
}

function deployPublisher(version: 1 | 2): Step {
  return async (service) => {
    const { send } = await service.danube.createProducer({ topic, schema: schemaOf(service.operator, version) });
    service.publish = (order, key) => send({ ...order, note: "gift" } as never, { key });
    await service.sim.sleep(5_000);
  };
}

const deployNewSchema = deploy({ subscribe: (app) => ({ schema: schemaOf(app, 2) }) });

/** What happens to a service in a year, apart from deploys with long jobs. */
export const incidents: Record<string, RoutineEvent> = {
  "nothing happens": { run: wait(outageMs), isHealthy: true },
  "a role is missing for 5 s": { rate: 10, run: refuse(consumerCalls, 5_000), isHealthy: true },
  "a role is missing": { run: refuse(consumerCalls) },
  "a role is missing for four minutes": { policy: brokerDefaults, run: refuse(consumerCalls, 2 * outageMs) },
  "a role is missing on a quiet topic": {
    rate: 0,
    policy: brokerDefaults,
    run: together(refuse(consumerCalls, 2 * outageMs), async (service) => service.send()),
  },
  "the cluster role is missing": { rate: 3, run: refuse(streamCalls) },
  "the publisher's role is missing": { run: inTurn(deployPublisher(1), refuse(producerCalls)), isHealthy: true },
  "a gateway fails acknowledgements": { run: refuse(["Ack"], outageMs, { code: 2, message: "HTTP 500" }) },
  "a gateway limits acknowledgements for 5 s": {
    rate: 10,
    run: refuse(["Ack"], 5_000, { code: 8, message: "rate limit" }),
    isHealthy: true,
  },
  "the token file is renewed late": {
    changesToken: true,
    run: inTurn(setToken("expired"), wait(outageMs), setToken(validToken)),
  },
  "a token expires until the next restart": {
    changesToken: true,
    policy: brokerDefaults,
    run: inTurn(setToken("expired"), wait(2 * outageMs), scale(0), setToken(validToken), scale()),
  },
  "one replica's token expires": {
    changesToken: true,
    async run(service) {
      newest(service).token = "expired";
      await service.sim.sleep(outageMs);
      newest(service).token = undefined;
    },
  },
  "dead letters are refused": { release: withTopic, run: together(during(failsEvery(5)), refuse(producerCalls)) },
  "one dead letter is refused": {
    release: withTopic,
    run: inTurn(together(during(failsOnce), refuse(producerCalls)), wait(15_000)),
  },
  "dead letters are refused while every order fails": {
    release: withTopic,
    run: together(during(bug, 60_000), refuse(producerCalls, 60_000)),
  },
  "dead letters go to the database, which is down": {
    release: impatient,
    async run(service) {
      service.isLetterTableDown = true;
      await during(down, 60_000)(service);
      service.isLetterTableDown = false;
      // The replay runs once, and failed messages reach the table only at their next attempt.
      await service.sim.sleep(15_000);
    },
  },
  "the dead-letter topic is deleted": {
    release: withTopic,
    run: inTurn(
      during(failsEvery(3), 15_000),
      (service) => service.replay(),
      ({ admin }) => admin.topics.delete(deadLetter),
      during(failsEvery(5), 30_000),
    ),
  },
  "the database is down": {
    rate: 4,
    run: inTurn(during(down), async ({ letters }) => expect(letters.size).toBe(0)),
  },
  "the database is down for five minutes": { run: during(down, 300_000) },
  "the database is down under heavy traffic": { rate: 12, run: during(down) },
  "the database is down, with the default retries": { release: { ...impatient, ...withTopic }, run: during(down) },
  "the database is down for hundreds of dead letters": {
    rate: 4,
    release: { ...impatient, ...withTopic },
    run: during(down),
  },
  "the database hangs": { run: during(slow(outageMs)) },
  "the database is slow": { run: during(slow(20_000)) },
  "a message kills its process": { run: during((job, app) => job.number === 10 && app.kill()) },
  "a new replica crashes at startup": {
    run: inTurn(async (service) => service.launch(crashes), wait(outageMs), scale()),
  },
  "all replicas crash at startup": {
    run: inTurn(
      scale(0),
      async (service) => Array.from({ length: service.cell.replicas }, () => service.launch(crashes)),
      wait(outageMs),
      scale(0),
      scale(),
    ),
  },
  "a release always throws": { run: inTurn(deploy(throws), wait(60_000), deploy()) },
  "a release fails hundreds of orders": { rate: 6, run: inTurn(deploy(throws), wait(60_000), deploy()) },
  "deploys follow each other": { run: deployRepeatedly, isHealthy: true },
  "deploys pass on a failed message": {
    release: { subscribe: () => ({ deadLetter: undefined }) },
    run: inTurn(together(during(failsOnce, 60_000), deployRepeatedly), deploy()),
  },
  "the service scales out, to zero and back": {
    run: inTurn(scale(7), wait(20_000), scale(0), wait(40_000), scale()),
    isHealthy: true,
  },
  "the topic grows": {
    run: inTurn(
      deployPublisher(1),
      ({ danube }) => danube.createProducer({ topic, dispatch: "reliable", partitions: 5, grow: true }),
      wait(70_000),
      deployPublisher(1),
    ),
    isHealthy: true,
  },
  "publishers add a field first": {
    run: inTurn(deployPublisher(1), deployPublisher(2), deployNewSchema, deploy(), deployPublisher(1)),
    isHealthy: true,
  },
  "consumers add a field first": {
    run: inTurn(deployPublisher(1), deployNewSchema, deployPublisher(2), deployPublisher(1), deploy()),
    isHealthy: true,
  },
  "a replica freezes": { run: freeze(20_000, 20_000, 2) },
  "a replica is throttled": { run: freeze(950, 50, 60) },
  "traffic spikes": { run: async (service) => Array.from({ length: 500 }, () => service.send()), isHealthy: true },
};
