import { Code } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import type { DanubeEvent } from "../../../src/events.ts";
import { createDetectingProtocol } from "../../../src/protocol/detecting-protocol.ts";
import type { Dialect } from "../../../src/protocol/dialect.ts";
import { createFixedProtocol } from "../../../src/protocol/fixed-protocol.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import type { Generation } from "../../../src/wire/generation.ts";
import { rejection } from "../../support/outcomes.ts";
import { scriptedCluster } from "../../support/scripted-cluster.ts";

const target = { url: "http://a:1", behindProxy: undefined };
const other = { url: "http://b:1", behindProxy: undefined };
const neverAborted = new AbortController().signal;
const status = (code: Code, message: string) => new CallFailure("status", message, { status: code });
const undecodable = () =>
  status(Code.Internal, "failed to decode Protobuf message: ProducerRequest.dispatch_strategy: invalid wire type: …");
const unknownCall = () => status(Code.Unimplemented, "");

/** Fake brokers with one protocol version each, keyed by URL. */
function setUp(is: Record<string, Generation>, pinnedVersion?: Generation) {
  const probedUrls: string[] = [];
  const fake = scriptedCluster({
    listVersions: (_, url) => {
      probedUrls.push(url);
      if (is[url] !== "0.6") {
        throw unknownCall();
      }
      throw status(Code.NotFound, "Schema not found for subject: any");
    },
  });
  const events: DanubeEvent[] = fake.events;
  const dialect = (generation: Generation) => ({ generation }) as Dialect;
  const protocol = pinnedVersion
    ? createFixedProtocol(dialect(pinnedVersion), `protocol: "${pinnedVersion}"`)
    : createDetectingProtocol({
        dialects: { "0.4": dialect("0.4"), "0.5": dialect("0.5"), "0.6": dialect("0.6") },
        brokers: fake.cluster.brokers,
        events: fake.cluster.events,
        attemptTimeoutMs: 5_000,
      });
  const triedVersions: Generation[] = [];
  const negotiate = (brokerTarget = target, createError: () => unknown = undecodable) =>
    protocol.withDialect(
      brokerTarget,
      async ({ generation }) => {
        triedVersions.push(generation);
        if (generation !== is[brokerTarget.url]) {
          throw createError();
        }
        return generation;
      },
      neverAborted,
    );
  return { protocol, negotiate, triedVersions, probedUrls, events, is, fake };
}

describe("protocol detection", () => {
  test("makes no extra calls if the broker uses the newest protocol", async () => {
    const { negotiate, triedVersions, probedUrls, events, protocol } = setUp({ "http://a:1": "0.6" });
    expect(await negotiate()).toBe("0.6");
    expect(triedVersions).toEqual(["0.6"]);
    expect(probedUrls).toEqual([]);
    expect(events).toEqual([]);
    expect(protocol.generation()).toBe("0.6");
  });

  test.each([
    ["0.4", ["0.6", "0.4"]],
    ["0.5", ["0.6", "0.4", "0.5"]],
  ] as const)("detects protocol %s with one probe and caches the result", async (generation, tries) => {
    const { negotiate, triedVersions, probedUrls, events, protocol } = setUp({ "http://a:1": generation });
    expect(await negotiate()).toBe(generation);
    expect(triedVersions).toEqual(tries);
    expect(probedUrls).toEqual(["http://a:1"]);
    expect(events).toEqual([{ type: "protocol-found", protocol: generation, url: "http://a:1" }]);
    triedVersions.length = 0;
    await negotiate();
    expect(triedVersions).toEqual([generation]);
    expect(protocol.generation()).toBe(generation);
  });

  test.each([
    [
      "a missing-schema error",
      () => status(Code.InvalidArgument, "Unable to create a topic without specifying the Schema"),
    ],
    ["a missing-dispatch error", () => status(Code.InvalidArgument, "Dispatch strategy is missing")],
    ["an UNIMPLEMENTED status", unknownCall],
  ])("starts protocol detection after %s", async (_, createError) => {
    const { negotiate } = setUp({ "http://a:1": "0.4" });
    expect(await negotiate(target, createError)).toBe("0.4");
  });

  test("shares one probe between concurrent calls", async () => {
    const { negotiate, probedUrls } = setUp({ "http://a:1": "0.5" });
    expect(await Promise.all(Array.from({ length: 50 }, () => negotiate()))).toEqual(
      Array.from({ length: 50 }, () => "0.5"),
    );
    expect(probedUrls).toHaveLength(1);
  });

  test("detects the protocol again after a broker upgrade or downgrade", async () => {
    const { negotiate, is, events } = setUp({ "http://a:1": "0.4" });
    await negotiate();
    for (const next of ["0.5", "0.6", "0.4", "0.6", "0.5", "0.4"] as const) {
      is["http://a:1"] = next;
      expect(await negotiate()).toBe(next);
    }
    expect(events).toHaveLength(7);
  });

  test("uses the right protocol for each broker during a rolling upgrade", async () => {
    const { negotiate } = setUp({ "http://a:1": "0.4", "http://b:1": "0.6" });
    for (const [brokerTarget, generation] of [
      [target, "0.4"],
      [other, "0.6"],
      [target, "0.4"],
      [other, "0.6"],
    ] as const) {
      expect(await negotiate(brokerTarget)).toBe(generation);
    }
  });

  test("detects the protocol version even if the call fails with a broker error", async () => {
    const { protocol, probedUrls } = setUp({ "http://a:1": "0.4" });
    const failure = status(Code.Unavailable, "The topic metadata was created, need to redo the lookup");
    const operation = async ({ generation }: Dialect) => {
      throw generation === "0.4" ? failure : undecodable();
    };
    expect(await rejection(protocol.withDialect(target, operation, neverAborted))).toBe(failure);
    expect(protocol.generation()).toBe("0.4");
    await rejection(protocol.withDialect(target, operation, neverAborted));
    expect(probedUrls).toHaveLength(1);
  });

  test("does not infer the protocol from a connection failure", async () => {
    const { protocol } = setUp({ "http://a:1": "0.4" });
    const lost = new CallFailure("lost", "the connection was lost");
    const operation = async ({ generation }: Dialect) => {
      throw generation === "0.6" ? undecodable() : lost;
    };
    expect(await rejection(protocol.withDialect(target, operation, neverAborted))).toBe(lost);
    expect(protocol.generation()).toBe("0.6");
  });

  test("rejects with the first error if the broker supports no known protocol version", async () => {
    const { protocol, probedUrls } = setUp({ "http://a:1": "0.4" });
    const failures: CallFailure[] = [];
    const operation = async () => {
      const failure = undecodable();
      failures.push(failure);
      throw failure;
    };
    expect(await rejection(protocol.withDialect(target, operation, neverAborted))).toBe(failures[0]);
    expect(failures).toHaveLength(3);
    expect(probedUrls.length).toBeLessThanOrEqual(2);
  });

  test.each([
    new CallFailure("lost", "the connection was lost"),
    status(Code.Unavailable, "no healthy upstream"),
    status(Code.Unauthenticated, "Invalid token"),
  ])("rethrows the error if the version probe fails ($message)", async (failure) => {
    const { negotiate, fake, protocol } = setUp({ "http://a:1": "0.4" });
    fake.handlers["listVersions"] = () => {
      throw failure;
    };
    expect(await rejection(negotiate())).toBe(failure);
    expect(protocol.generation()).toBe("0.6");
  });
});

describe("explicit protocol option", () => {
  test("uses the configured protocol without probing", async () => {
    const { negotiate, triedVersions, probedUrls } = setUp({ "http://a:1": "0.5" }, "0.5");
    expect(await negotiate()).toBe("0.5");
    expect(triedVersions).toEqual(["0.5"]);
    expect(probedUrls).toEqual([]);
  });

  test("rejects with a PROTOCOL error if the broker does not use the configured version", async () => {
    const { negotiate, probedUrls } = setUp({ "http://a:1": "0.6" }, "0.4");
    const error = await rejection(negotiate());
    expect(error).toMatchObject({ code: "PROTOCOL", retryable: false });
    expect((error as Error).message).toContain('protocol: "0.4"');
    expect(probedUrls).toEqual([]);
  });
});
