import net from "node:net";
import { connect as connectTls } from "node:tls";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { findCause } from "../../../src/transport/error-causes.ts";

vi.mock("node:tls", async (original) => ({ ...(await original<object>()), connect: vi.fn() }));

describe.each(["socket", "node"] as const)('transport "%s"', (transport) => {
  test.each([
    ["http", new Error("Not implemented: LibuvStreamWrap.prototype.useUserBuffer")],
    ["http", new Error("an error that no release has thrown yet")],
    ["https", new TypeError("socket._handle.useUserBuffer is not a function")],
  ])("does not retry if the runtime throws while opening an %s connection (%s)", async (scheme, thrown) => {
    const dial = scheme === "http" ? vi.spyOn(net, "connect") : vi.mocked(connectTls);
    onTestFinished(() => dial.mockRestore());
    dial.mockClear().mockImplementation(() => {
      throw thrown;
    });
    const events: string[] = [];
    const onEvent = ({ type }: { type: string }) => void events.push(type);
    await using danube = connect({ brokers: `${scheme}://broker.test:6650`, transport, onEvent });

    const error = await danube.createProducer({ topic: "/default/orders" }).catch((reason) => reason);

    expect(error).toMatchObject({ code: "PROTOCOL", retryable: false });
    expect(error.message).toContain(`the runtime failed to connect to ${scheme}://broker.test:6650: ${thrown.message}`);
    expect(findCause(error, (cause) => cause === thrown)).toBe(thrown);
    expect(events).toEqual([]);
  });
});
