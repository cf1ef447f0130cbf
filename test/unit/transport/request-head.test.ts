import { expect, test } from "vitest";
import { createHeadBuilder } from "../../../src/transport/socket/call.ts";

test("alternating methods reuse their headers until the token or the timeout changes", () => {
  const build = createHeadBuilder("http://broker.test");
  const header = new Map([["authorization", "old"]]);
  const send = build("/send", header, 100);
  const ack = build("/ack", header, 100);
  expect(build("/send", header, 100)).toBe(send);
  expect(build("/send", new Map([["authorization", "new"]]), 100).prepared.fields).toContain("new");
  expect(build("/ack", header, 200).prepared.fields).not.toEqual(ack.prepared.fields);
});
