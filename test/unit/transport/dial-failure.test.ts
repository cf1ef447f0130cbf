import { expect, test } from "vitest";
import { classifySocketException, dialFailure, tcpFailure } from "../../../src/transport/dial/failure.ts";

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
