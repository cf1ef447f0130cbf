import { expect, test } from "vitest";
import { sendMessage } from "../../../gen/danube/danube_api_wire.ts";
import type { BrokerTransport } from "../../../src/transport/broker-transport.ts";
import { withResponsePacing } from "../../../src/transport/response-pacing.ts";

test("a canceled call releases its part of the window", async () => {
  const sentSizes: number[] = [];
  const silent: BrokerTransport = {
    unary({ request }) {
      sentSizes.push(request.length);
      return { cancel() {} };
    },
    close() {},
  };
  const transport = withResponsePacing(silent, "http://broker:1", () => true);
  const partition = {};
  const call = (bytes: number) =>
    transport.unary(
      { rpc: sendMessage, request: new Uint8Array(bytes), header: [], timeoutMs: 10_000, partition },
      { onResponse() {}, onFailure() {} },
    );

  const large = call(60_000);
  call(1);
  call(50_000);
  expect(sentSizes).toEqual([60_000, 1]);
  large.cancel();
  await expect.poll(() => sentSizes, { timeout: 1_000 }).toEqual([60_000, 1, 50_000]);
});
