import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { classifyDisruption } from "../../../src/cluster/errors/disruption.ts";
import { classify } from "../../../src/cluster/errors/error-table.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";

const status = (code: Code, message: string) => new CallFailure("status", message, { status: code });

test.for([
  [new CallFailure("unreachable", "connection refused"), "lost-broker"],
  [new CallFailure("lost", "connection closed"), "lost-broker"],
  [new CallFailure("deadline", "no response"), "lost-broker"],
  [new CallFailure("reset", "the peer reset the stream"), "lost-broker"],
  [status(Code.Unavailable, "upstream connect error or disconnect/reset before headers"), "lost-broker"],
  [status(Code.DeadlineExceeded, "upstream request timeout"), "lost-broker"],
  [status(Code.Unavailable, "The topic exists but is served by another broker, redo the Lookup request"), "move"],
  [status(Code.Unavailable, "The topic metadata was created, need to redo the lookup"), "move"],
  [status(Code.NotFound, "The producer with id 7 does not exist"), "move"],
  [new CallFailure("refused", "no broker currently serves the topic"), "move"],
  [status(Code.Unavailable, "Unable to find the namespace shop"), undefined],
  [status(Code.PermissionDenied, "no binding grants it"), undefined],
  [new CallFailure("aborted", "the call was aborted"), undefined],
] as const)("%s is %s, whichever call has failed", ([failure, expected]) => {
  const errors = (["TopicLookup", "CreateProducer", "SendMessage"] as const).map(
    (call) => classify(call, failure, "/default/orders").error,
  );
  expect([failure, ...errors].map(classifyDisruption)).toEqual([expected, expected, expected, expected]);
});

test("an error that is its own cause says nothing about the broker", () => {
  const error = new Error("the token service is down");
  error.cause = error;
  expect(classifyDisruption(error)).toBeUndefined();
});
