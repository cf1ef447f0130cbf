// test/simulation/client/old-brokers.test.ts covers the responses that a broker can give.

import { expect, onTestFinished, test } from "vitest";
import { withDetails } from "../../../src/lib/error-details.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import { failureFromHttpStatus } from "../../../src/transport/grpc/status.ts";
import * as Code from "../../../src/wire/code.ts";
import { scriptedClient } from "../../support/scripted-cluster.ts";

const topic = "/default/orders";
const http = (status: number) => failureFromHttpStatus("http://a:1", status, { detail: undefined });
const unimplemented = () => new CallFailure("status", "", { status: Code.Unimplemented });

function clientWhoseCheckFails(failure: CallFailure) {
  const client = scriptedClient({ closeConsumer: () => Promise.reject(failure) });
  onTestFinished(() => client.danube.close());
  return client;
}

test.each([
  ["HTTP 403", http(403)],
  ["HTTP 404", http(404)],
  ["HTTP 500", http(500)],
  ["a failed CORS preflight", new CallFailure("unreachable", "Failed to fetch")],
  ["an interceptor's UNIMPLEMENTED", withDetails(unimplemented(), { isIntercepted: true })],
])("a check that ends with %s affects neither the calls nor their connection", async (_, failure) => {
  const { danube, events, count } = clientWhoseCheckFails(failure);
  await (await danube.createProducer({ topic })).send("order");
  expect([count("sendMessage"), events.map(({ type }) => type)]).toEqual([1, ["connected", "owner-found"]]);
});

test("an address that implements no query is not taken for an old broker", async () => {
  const { danube, placement, handlers } = clientWhoseCheckFails(unimplemented());
  placement.failure = unimplemented();
  handlers["topicPartitions"] = () => Promise.reject(unimplemented());
  await expect(danube.createProducer({ topic })).rejects.toThrow("may be an admin port");
});
