import { expect, test } from "vitest";
import { classifySocketException, dialFailure, tcpFailure } from "../../../src/transport/dial/failure.ts";
import { fetchFailure } from "../../../src/transport/fetch/failure.ts";

const url = "https://broker.test:6650";
const systemError = (syscall: string, code: string) => Object.assign(new Error(code), { syscall, code });

test.each([
  systemError("connect", "EMFILE"),
  systemError("connect", "ENOBUFS"),
  systemError("getaddrinfo", "EBUSY"),
  new AggregateError([systemError("connect", "ENFILE")]),
])("a failure before the handshake is not a TLS error (%s)", (error) => {
  expect(dialFailure(url, error).kind).toBe("unreachable");
  expect(dialFailure(url, new Error("failed", { cause: error })).kind).toBe("unreachable");
  expect(classifySocketException(url, error).kind).toBe("unreachable");
});

test("an unknown failure of the TCP connection is not a TLS error", () => {
  expect(tcpFailure(url, new Error("Too many open files")).kind).toBe("unreachable");
});

test("a failure during the handshake is a TLS error, unless the network caused it", () => {
  expect(dialFailure(url, systemError("write", "EPROTO")).kind).toBe("untrusted");
  expect(dialFailure(url, systemError("read", "ECONNRESET")).kind).toBe("unreachable");
});

test.each([
  ["CertificateExpired", "untrusted"],
  ["BadRecordMac", "lost"],
])("with fetch, the TLS alert %s counts as %s", (alert, kind) => {
  expect(fetchFailure(new Error(`received fatal alert: ${alert}`), url, true, true).kind).toBe(kind);
});

test.each([
  "received fatal alert: UnexpectedMessage",
  "received fatal alert: ProtocolVersion",
  "received fatal alert: DecodeError",
  "received fatal alert: RecordOverflow",
  "received corrupt message of type InvalidContentType",
  "EPROTO: The TLS handshake failed. Does the server speak TLS on this port?",
])("with fetch, %j proves a failed handshake only before the first response", (message) => {
  expect(fetchFailure(new Error(message), url, false, true).kind).toBe("untrusted");
  expect(fetchFailure(new Error(message), url, true, true).kind).toBe("lost");
});

test("with fetch, a connection that closes during the handshake is not a TLS error", () => {
  expect(fetchFailure(new Error("client error (Connect): tls handshake eof"), url, false, true).kind).toBe(
    "unreachable",
  );
});

test.each(["genetics.test", "somehost"])("the host name %s is not taken for a network error code", (host) => {
  expect(dialFailure(url, new Error(`Host: ${host}. is not in the cert's altnames`)).kind).toBe("untrusted");
});
