import { Code } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { CallFailure, type FailureKind } from "../../../../src/transport/call-failure.ts";
import { toConnectError } from "../../../../src/transport/connect/connect-errors.ts";
import { toCallFailure } from "../../../../src/transport/connect/failure.ts";
import * as ErrorCode from "../../../../src/transport/http2/error-code.ts";
import { StreamFailure } from "../../../../src/transport/http2/failures.ts";

const reset = (code: number) =>
  new CallFailure("reset", "broken off", { cause: new StreamFailure("reset", "RST_STREAM", { code }) });

test.each<[FailureKind, Code]>([
  ["unreachable", Code.Unavailable],
  ["lost", Code.Unavailable],
  ["refused", Code.Unavailable],
  ["silent", Code.Unavailable],
  ["untrusted", Code.Unavailable],
  ["forbidden", Code.PermissionDenied],
  ["deadline", Code.DeadlineExceeded],
  ["aborted", Code.Canceled],
  ["garbled", Code.Unknown],
])("converts between failure kind %s and gRPC code %s for interceptors", (kind, code) => {
  const failure = new CallFailure(kind, "why");
  const error = toConnectError(failure);
  expect(error).toMatchObject({ code, rawMessage: "why", cause: failure });
  expect(toCallFailure(error, { url: "http://b:1", signal: undefined, hasReceivedHttp2: undefined })).toBe(failure);
});

test.each([
  [ErrorCode.cancel, Code.Canceled],
  [ErrorCode.refusedStream, Code.Unavailable],
  [ErrorCode.enhanceYourCalm, Code.ResourceExhausted],
  [ErrorCode.inadequateSecurity, Code.PermissionDenied],
  [ErrorCode.internalError, Code.Internal],
  [ErrorCode.noError, Code.Internal],
])("maps RST_STREAM code %s to gRPC code %s", (sent, code) => {
  expect(toConnectError(reset(sent)).code).toBe(code);
});
