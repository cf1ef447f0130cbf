import { expect, test } from "vitest";
import { normalizeStatus } from "../../../src/cluster/errors/normalize-status.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import * as Code from "../../../src/wire/code.ts";

const missingConsumer = "The consumer with the id 0 is not on this broker any more, subscribe again";

test("maps a missing consumer to the NOT_FOUND status", () => {
  const failure = new CallFailure("status", missingConsumer, { status: Code.Unavailable });
  expect(normalizeStatus(failure)).toMatchObject({ status: Code.NotFound, message: missingConsumer, cause: failure });
});

test.each([
  ["a broker is unavailable for another reason", new CallFailure("status", "words", { status: Code.Unavailable })],
  ["the status is another one", new CallFailure("status", missingConsumer, { status: Code.Internal })],
  ["the broker did not respond", new CallFailure("lost", missingConsumer)],
])("returns the failure unchanged if %s", (_, failure) => {
  expect(normalizeStatus(failure)).toBe(failure);
});
