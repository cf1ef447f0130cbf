import { create, toBinary } from "@bufbuild/protobuf";
import { Code, encodeBinaryHeader } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { ErrorMessageSchema, ErrorType } from "../../../gen/danube_0_4/danube_api_pb.ts";
import { normalizeStatus } from "../../../src/cluster/errors/error-trailer.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";

const trailer = (errorType: ErrorType, errorMessage = "words") =>
  encodeBinaryHeader(toBinary(ErrorMessageSchema, create(ErrorMessageSchema, { errorType, errorMessage })));

const failure = (status: Code, value?: string, message = "words") =>
  new CallFailure("status", message, {
    status,
    metadata: new Headers(value === undefined ? {} : { "error-message-bin": value }),
  });

describe("normalizeStatus", () => {
  test("maps TOPIC_NOT_FOUND in the trailer to the NOT_FOUND status", () => {
    const old = failure(Code.InvalidArgument, trailer(ErrorType.TOPIC_NOT_FOUND));
    expect(normalizeStatus(old)).toMatchObject({ kind: "status", status: Code.NotFound, message: "words", cause: old });
  });

  test("uses the error message from the trailer if the gRPC status has no message", () => {
    const old = failure(Code.InvalidArgument, trailer(ErrorType.SERVICE_NOT_READY, "look it up"), "");
    expect(normalizeStatus(old)).toMatchObject({ status: Code.Unavailable, message: "look it up" });
  });

  test("maps the missing consumer of Danube 0.23 to the NOT_FOUND status", () => {
    const message = "The consumer with the id 0 is not on this broker any more, subscribe again";
    expect(normalizeStatus(failure(Code.Unavailable, undefined, message))).toMatchObject({ status: Code.NotFound });
  });

  test.each([
    ["a broker is unavailable for another reason", failure(Code.Unavailable)],
    ["the status already matches", failure(Code.Unavailable, trailer(ErrorType.SERVICE_NOT_READY))],
    ["the error type is UNKNOWN_ERROR", failure(Code.InvalidArgument, trailer(ErrorType.UNKNOWN_ERROR))],
    ["the error type is unrecognized", failure(Code.InvalidArgument, trailer(77 as ErrorType))],
    ["there is no trailer", failure(Code.InvalidArgument)],
    ["the trailer is not valid base64", failure(Code.InvalidArgument, "!!!")],
    ["the trailer is not an ErrorMessage", failure(Code.InvalidArgument, "/////w")],
    ["the broker did not respond", new CallFailure("lost", "lost")],
    ["there are no headers", new CallFailure("status", "words", { status: Code.NotFound })],
  ])("returns the failure unchanged if %s", (_, input) => {
    expect(normalizeStatus(input)).toBe(input);
  });
});
