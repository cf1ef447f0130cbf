import { setTimeout as sleep } from "node:timers/promises";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { afterAll, beforeAll, describe, inject, type TestContext, test } from "vitest";
import { pem } from "../../support/pem.ts";
import { terminateTls } from "../faults/terminate-tls.ts";
import { type Application, type Client, startApplication } from "./application.ts";
import type { Resend } from "./application-child.ts";
import { consumerCells, type Phase, producerCells, rowsOf } from "./cells.ts";
import { type Fault, type StageRelay, startStageRelay } from "./stage-relay.ts";

// Injects one fault at a stage of a real connection, and compares each outcome with what the broker has stored. The
// assertions hold wherever the fault lands, so a busy machine can change what a cell exercises, but not its result.

const { runtime = "node" } = inject("run");
const resends: Resend[] = ["never", "always"];
const portOf = (url: string): number => Number(new URL(url).port);
let topicCount = 0;

/** Ends the client's connection in the way that leads to `phase`. */
async function disconnect(phase: Phase, relay: StageRelay, client: Client): Promise<void> {
  if (phase === "replaced") {
    relay.failCalls();
    await client("probe", 0);
  }
  relay.cut();
  // No event shows that a runtime has noticed the end of an idle connection.
  await sleep(150);
}

describe.each(rowsOf(runtime))("$transport, $protocol, $security", ({ transport, protocol, security }) => {
  let application: Application;
  let broker: EmbeddedBroker;
  let target: string;

  beforeAll(async () => {
    const web = protocol === "gRPC-Web";
    const tls = security === "TLS" && { cert: pem("server.pem"), key: pem("server.key") };
    application = await startApplication(runtime, transport);
    broker = await startBroker({ loadMs: 0, web, ...(tls && !web && { tls }) });
    const url = broker.webUrl ?? (broker.urls[0] as string);
    const proxy = tls && web ? await terminateTls(() => portOf(url), "server", ["http/1.1"]) : undefined;
    target = proxy ? `https://127.0.0.1:${proxy.port}` : url;
    return proxy?.close;
  });
  afterAll(() => Promise.all([application.stop(), broker.close()]));

  function openClient(url: string, { onTestFinished }: TestContext): Client {
    const client = application.clientOf(url);
    onTestFinished(() => client("close"));
    return client;
  }

  async function openRelay(fault: Fault, topic: string, { onTestFinished }: TestContext): Promise<StageRelay> {
    const relay = await startStageRelay(target, fault, () => broker.messages(topic).length > 0);
    onTestFinished(relay.close);
    return relay;
  }

  async function createTopic(): Promise<string> {
    const topic = `/default/sweep-${++topicCount}`;
    await broker.createTopic(topic);
    return topic;
  }

  test.concurrent.for(producerCells[security])(
    "outcomes match the stored messages: %s connection, %s %s, %s",
    async ([phase, direction, stage, action], context) => {
      const { expect } = context;
      const topics = { never: await createTopic(), always: await createTopic() };
      const relay = await openRelay({ direction, stage, action }, topics.never, context);
      const client = openClient(relay.url, context);
      if (phase === "first") {
        relay.arm();
      }
      for (const resend of resends) {
        await client("createProducer", topics[resend], resend);
      }
      if (phase === "reopened" || phase === "replaced") {
        await disconnect(phase, relay, client);
      }
      if (phase !== "first") {
        relay.arm();
      }

      const send = async (resend: Resend, text: string) => ({
        resend,
        text,
        ...(await client("send", topics[resend], text)),
      });
      const sends = [];
      for (let round = 0, hasRecovered = false; !hasRecovered; round++) {
        const isAfterFault = relay.hasInjected();
        expect(round, isAfterFault ? "sends keep failing" : "the stage was not reached").toBeLessThan(20);
        const results = await Promise.all(resends.map((resend) => send(resend, String(round))));
        sends.push(...results);
        hasRecovered = isAfterFault && results.every(({ outcome }) => outcome === "acknowledged");
      }

      for (const { resend, text, outcome, error } of sends) {
        const copies = broker.messages(topics[resend]).filter((message) => message.text === text).length;
        const label = `message ${text} with resend "${resend}" (${error ?? outcome})`;
        if (resend === "always") {
          expect(outcome, label).toBe("acknowledged");
          expect(copies, `copies of ${label}`).toBeGreaterThan(0);
        } else {
          const allowed = outcome === "acknowledged" ? [1] : outcome === "unknown" ? [0, 1] : [0];
          expect(copies, `copies of ${label}`).toBeOneOf(allowed);
        }
      }
    },
  );

  test.concurrent.for(consumerCells[security])(
    "a consumer receives every message: %s connection, %s %s, %s",
    async ([phase, direction, stage, action], context) => {
      const topic = await createTopic();
      const relay = await openRelay({ direction, stage, action }, topic, context);
      const client = openClient(relay.url, context);
      const published: string[] = [];

      async function deliver(): Promise<void> {
        const text = String(published.length);
        published.push(text);
        // Larger than a TLS record or an HTTP/2 frame.
        await broker.publish(topic, text.padEnd(20_000));
        // Not `expect.poll`, which would keep polling an application that has crashed.
        while (!(await client("received")).includes(text)) {
          await sleep(50, undefined, { signal: context.signal });
        }
      }

      await client("subscribe", topic);
      await deliver();
      if (phase === "reopened") {
        relay.cut();
      }
      relay.arm();
      while (!relay.hasInjected()) {
        await deliver();
      }
      await deliver();
      context.expect(await client("received")).toEqual(published);
    },
  );

  if (security === "TLS") {
    // A client that took every TLS error for damage would pass the cells above, but retry these until its timeout.
    test.concurrent.for([
      ["from an unknown CA", "other-server", /issuer|unable to verify/i],
      ["for another host", "client", /altname|not.?valid.?for.?name/i],
      // Deno's node:tls does not report why the certificate is invalid.
      ["that has expired", "expired", /expired|UNABLE_TO_VERIFY_LEAF/i],
    ] as const)("fails promptly for a certificate %s", async ([, certificate, reason], context) => {
      const { port, close } = await terminateTls(() => portOf(target), certificate, ["h2", "http/1.1"]);
      context.onTestFinished(close);
      const error = await openClient(`https://127.0.0.1:${port}`, context)("probe", 2);
      context.expect(error).toMatch(/^PROTOCOL: /);
      context.expect(error).toMatch(reason);
    });

    test.concurrent("fails promptly if the broker does not use TLS", async (context) => {
      const plaintext = await startBroker();
      context.onTestFinished(() => plaintext.close());
      const client = openClient((plaintext.urls[0] as string).replace("http:", "https:"), context);
      context.expect(await client("probe", 2)).toMatch(/^PROTOCOL: .*TLS/);
    });
  }
});
