// The address of a redirect is untrusted input. test/simulation/admin/redirects.test.ts covers the routing.
import { describe, expect, onTestFinished, test } from "vitest";
import { getTopicTimeRange } from "../../../gen/danube_admin/danube_admin_wire.ts";
import { createAdminCalls } from "../../../src/admin/calls.ts";
import { resolveAdminOptions } from "../../../src/admin/options.ts";
import { ownerOf } from "../../../src/admin/owners.ts";
import { redact } from "../../../src/cluster/errors/redact.ts";
import type { AdminOptions } from "../../../src/entries/admin.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { detailsOf } from "../../../src/lib/error-details.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { selectTransport } from "../../../src/transport/select-transport.ts";
import { nodeTransports } from "../../../src/transport/tables/node.ts";
import { createFixture } from "../../support/fixture.ts";
import { denied } from "../../support/helpers.ts";

const topic = "/default/orders";

/** Reads a topic of broker 1 through broker 0, which is known as `url`. Both are dialed in plaintext, on loopback. */
async function readThrough(options: AdminOptions, mayLookUp: boolean, brokerOptions: BrokerOptions = {}) {
  const { broker } = await createFixture({ brokers: 2, ...brokerOptions });
  await broker.createTopic(topic);
  await broker.moveTopic(topic, 1);
  if (!mayLookUp) {
    broker.fault({ rpc: "TopicLookup", ...denied });
  }
  const [first, owner] = broker.urls as [string, string];
  const resolved = resolveAdminOptions(options);
  const create = selectTransport({ ...resolved, transport: "auto" }, nodeTransports);
  const dialed: string[] = [];
  const calls = createAdminCalls(resolved, (url, transportOptions) => {
    dialed.push(url);
    return create(url === options.url ? first : owner, transportOptions);
  });
  onTestFinished(() => calls.close());
  const error = await ownerOf(calls, topic)
    .invoke(getTopicTimeRange, { name: topic })
    .then(
      () => undefined,
      (reason) => reason,
    );
  return { error, dialed, owner, ownerCalls: broker.calls("GetTopicTimeRange", 1) };
}

describe.each([true, false])("with Lookup: %s", (mayLookUp) => {
  test("a redirect to a plaintext URL is followed with TLS", async () => {
    const url = "https://danube.example:6650";
    const { error, dialed, owner } = await readThrough({ url }, mayLookUp);
    expect([error, dialed]).toEqual([undefined, [url, owner.replace("http:", "https:")]]);
  });

  test.each<[string, Partial<AdminOptions>]>([
    ["downgrades TLS", { url: "https://danube.example:6650" }],
    ["sends the token to a remote host in plaintext", { url: "http://127.0.0.1:16650", token: "secret-token" }],
  ])("a redirect is refused if its mapping %s", async (_, options) => {
    const mapBrokerUrl = () => "http://owner.example:6650";
    const { error, ownerCalls } = await readThrough({ url: "", mapBrokerUrl, ...options }, mayLookUp);
    expect(error).toMatchObject({ retryable: false, message: expect.stringContaining("allowInsecure") });
    expect(ownerCalls).toBe(0);
  });
});

test("a proxy that advertises TLS is called with TLS", async () => {
  const [url, connectUrl] = ["http://danube.example:6650", "https://proxy.example:8443"];
  const { error, dialed } = await readThrough({ url }, true, { connectUrl });
  expect([error, dialed]).toEqual([undefined, [url, connectUrl]]);
});

test.each([
  [9, "http://broker:6650", "http://broker:6650"],
  [9, "http://secret.example:6650", undefined],
  [14, "http://broker:6650", undefined],
])("the status %i with the address %s redirects to %s", (status, address, expected) => {
  const metadata = new Headers({ "x-danube-owner-admin-addr": address });
  const failure = redact(new CallFailure("status", "refused", { status, metadata }), (text) =>
    text.replace("secret", "…"),
  );
  expect([detailsOf(failure).redirectUrl, failure.metadata]).toEqual([expected, undefined]);
});
