import { Code } from "@connectrpc/connect";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { isBrokerLost } from "../../../src/cluster/errors/disruption.ts";
import { CallFailure } from "../../../src/entries/main.ts";
import { trackPromise } from "../../support/outcomes.ts";
import { connectTo, type FakeBroker, redirectTo } from "./lookup-script.ts";
import { a, b, c, type LookupFixture, listing, lookupAmong, respondWith, topic } from "./lookups.ts";

// In these tests, lookups return broker c, which has not loaded the topic.

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const longer = `${topic}-dlq`;
const names = listing([topic, longer]);
const gateway = "http://gateway:1";
const after = <T>(ms: number, value: T) => new Promise<T>((resolve) => setTimeout(() => resolve(value), ms));

/** A broker whose metadata assigns the longer name to `url`. */
function withLongerNameOn(url: string): FakeBroker {
  return { lookup: (name) => redirectTo(name === longer ? url : c), names };
}

/** A broker whose token is restricted to the topic. */
function restricted(existing: string[]): FakeBroker {
  const denied = new CallFailure("status", "no binding grants Lookup", { status: Code.PermissionDenied });
  return {
    lookup: () => redirectTo(c),
    names(prefix) {
      if (prefix !== topic) {
        throw denied;
      }
      return listing(existing)(prefix);
    },
  };
}

async function ownerFoundBy({ find }: LookupFixture) {
  const result = trackPromise(find());
  await vi.advanceTimersByTimeAsync(60_000);
  return result.value;
}

describe("if the target owns a topic with a longer name", () => {
  const live = withLongerNameOn(c);

  test.each<[string, Record<string, FakeBroker>]>([
    ["is down", {}],
    ["hangs", { [b]: { lookup: () => new Promise(() => {}) } }],
    [
      "resumes after a hang",
      { [b]: { lookup: vi.fn(live.lookup).mockImplementationOnce(() => after(2_000, redirectTo(c))) } },
    ],
  ])("the lookup fails like one of a lost broker while another broker %s", async (_, other) => {
    const { failure, warnings } = lookupAmong({ [a]: live, [c]: live, ...other });
    const reason = await failure();
    expect(reason.message).toContain(`cannot reach broker ${b}, which may be the owner`);
    expect([isBrokerLost(reason), warnings()]).toEqual([true, []]);
  });

  test("a broker that was only discovered counts as a possible owner", async () => {
    const d = "http://d:1";
    const discovering = {
      lookup: (name: string) => redirectTo(name === "/default/far" ? d : c),
      names: listing([topic, longer, "/default/far"]),
    };
    const reason = await lookupAmong({ [a]: discovering, [b]: live, [c]: live }).failure();
    expect(reason.message).toContain(`cannot reach broker ${d}`);
  });

  test("the lookup accepts the redirect if all brokers respond", async () => {
    const owner = await ownerFoundBy(lookupAmong({ [a]: live, [b]: live, [c]: live }));
    expect(owner).toMatchObject({ target: { url: c }, assigned: true });
  });

  test.each<[string, Record<string, FakeBroker>]>([
    ["rejects", {}],
    ["ignores", { "*": live }],
  ])("the lookup fails with advice behind a single proxy that %s the wildcard", async (_, wildcard) => {
    const brokers = { [gateway]: live, [c]: live, ...wildcard };
    const { failure, warnings } = lookupAmong(brokers, { seeds: [gateway], gateway: true });
    expect((await failure()).message).toContain("route x-danube-broker-url: * to each broker in turn");
    expect(warnings()).toEqual(["AMBIGUOUS_OWNER"]);
  });
});

describe("if no topic with a longer name is assigned to the target", () => {
  const live = withLongerNameOn(a);

  test.each([
    ["another seed is gone", { seeds: [a, b] }],
    ["the client has one seed", { seeds: [a] }],
    ["the client is behind a proxy", { seeds: [gateway], gateway: true }],
  ])("the lookup accepts the redirect even though %s", async (_, options) => {
    const lookup = lookupAmong({ [gateway]: live, [a]: live, [c]: live }, options);
    expect(await ownerFoundBy(lookup)).toMatchObject({ brokerUrl: c, assigned: true });
    expect(lookup.warnings()).toEqual([]);
  });
});

describe("with a token that cannot list similar names", () => {
  test.each([
    ["another seed is down", [a, b]],
    ["the client has one seed", [a]],
  ])("the lookup fails without a warning if %s", async (_, seeds) => {
    const broker = restricted([topic, longer]);
    const { failure, warnings } = lookupAmong({ [a]: broker, [c]: broker }, { seeds });
    expect((await failure()).message).toContain(`ambiguous owner of ${topic}`);
    expect(warnings()).toEqual([]);
  });

  test("a missing topic can be created while another seed is down", async () => {
    const broker = restricted([longer]);
    expect(await ownerFoundBy(lookupAmong({ [a]: broker, [c]: broker }))).toMatchObject({ assigned: false });
  });
});

describe("behind a proxy that sends wildcard calls to each broker in turn", () => {
  const live = withLongerNameOn(c);

  /** Other clients' calls move the rotation on by `othersCalls` between two polls. */
  function behindRotatingProxy(othersCalls: number) {
    const rotation = [live, live, respondWith(connectTo(b))];
    let turn = 0;
    let latestAt = Date.now();
    const wildcard: FakeBroker = {
      lookup(name) {
        turn += Date.now() > latestAt ? othersCalls : 0;
        latestAt = Date.now();
        return (rotation[turn++ % rotation.length] as FakeBroker).lookup(name);
      },
    };
    return lookupAmong({ [gateway]: live, [c]: live, "*": wildcard }, { seeds: [gateway], gateway: true });
  }

  test.each([0, 1, 2])("the lookup finds the owner with %i calls of other clients between its polls", async (calls) => {
    expect(await ownerFoundBy(behindRotatingProxy(calls))).toMatchObject({ brokerUrl: b, isAuthoritative: true });
  });

  test("a consumer on a hung broker finds the new owner", async () => {
    const { waitForNewOwner } = behindRotatingProxy(0);
    const hung = {
      topic,
      target: { url: gateway, behindProxy: a },
      brokerUrl: a,
      assigned: true,
      isAuthoritative: true,
    };
    const result = trackPromise(waitForNewOwner(hung, new AbortController().signal));
    await vi.advanceTimersByTimeAsync(100);
    expect(result.value).toMatchObject({ target: { url: gateway, behindProxy: b } });
  });
});
