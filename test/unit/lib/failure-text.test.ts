import { expect, test } from "vitest";
import { briefFailureText, failureText } from "../../../src/lib/failure-text.ts";

const coded = (code: unknown, options?: ErrorOptions) => Object.assign(new Error("user:secret@db", options), { code });

test.each<[string, unknown, string]>([
  ["no cause", new Error("failed"), "Error: failed"],
  ["only a code of its own", Object.assign(new Error("failed"), { code: "E_OWN" }), "Error: failed"],
  ["a chain", new Error("failed", { cause: coded("A", { cause: coded(23505) }) }), "Error: failed (A, 23505)"],
  [
    "a cause without a code",
    new Error("failed", { cause: new Error("x", { cause: coded("B") }) }),
    "Error: failed (B)",
  ],
  ["aggregated errors", new AggregateError([coded("A"), coded("A"), coded("B")]), "AggregateError (A, B)"],
  ["a suppressed error", new SuppressedError(coded("A"), coded("B"), "failed"), "SuppressedError: failed (A, B)"],
  ["a code that is a text", new Error("failed", { cause: coded("password is hunter2") }), "Error: failed"],
  ["a cause that is a text", new Error("failed", { cause: "hunter2" }), "Error: failed"],
  ["many codes", new AggregateError([..."ABCDEFG"].map((code) => coded(code))), "AggregateError (A, B, C, D, E)"],
  ["a value that is not an error", null, "null"],
])("describes a failure with %s", (_, thrown, expected) => {
  expect([failureText(thrown), briefFailureText(thrown)]).toEqual([expected, expected]);
});

test("ends at a cycle, an endless chain and a getter that throws", () => {
  const cyclic = coded("A");
  cyclic.cause = new Error("inner", { cause: cyclic });
  const endless = (): object => Object.defineProperty({ code: "B" }, "cause", { get: endless });
  const hostile = Object.defineProperty({}, "code", { get: () => expect.unreachable() });
  expect(failureText(new AggregateError([hostile, cyclic, endless()]))).toBe("AggregateError (A, B)");
});

test("keeps the codes of a text that is truncated", () => {
  const error = new Error("x".repeat(5_000), { cause: coded("ECONNRESET") });
  expect(failureText(error, 24)).toBe("Error: xxxx (ECONNRESET)");
  expect(briefFailureText(error)).toMatch(/^.{3000,4500} \(ECONNRESET\)$/);
});
