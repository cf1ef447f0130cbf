import { beforeEach, describe, expect, test, vi } from "vitest";
import { createEventLog, type DanubeEvent, type WarningEvent } from "../../src/events.ts";

const clock = vi.hoisted(() => ({ now: 0 }));
vi.mock(import("../../src/lib/time.ts"), async (original) => ({ ...(await original()), now: () => clock.now }));

const connected = (i: number): DanubeEvent => ({ type: "connected", url: `http://broker-${i}:6650` });
const warning = (message: string, code: WarningEvent["code"] = "BROKER_ADDRESS"): WarningEvent => ({
  type: "warning",
  code,
  message,
});

const warn = vi.spyOn(console, "warn");
const error = vi.spyOn(console, "error");

beforeEach(() => {
  warn.mockReset().mockImplementation(() => {});
  error.mockReset().mockImplementation(() => {});
});

describe("without a listener", () => {
  test("logs each distinct warning to the console once", () => {
    const log = createEventLog(undefined);
    log.emit(warning("one"));
    log.emit(warning("one"));
    log.emit(warning("two"));
    log.emit(warning("one", "BROKER_SILENT"));
    expect(warn.mock.calls).toEqual([
      ["danube: BROKER_ADDRESS: one"],
      ["danube: BROKER_ADDRESS: two"],
      ["danube: BROKER_SILENT: one"],
    ]);
    expect(log.warnings()).toEqual([warning("one"), warning("two"), warning("one", "BROKER_SILENT")]);
  });

  test("limits the number of warnings separately for each warning code", () => {
    const log = createEventLog(undefined);
    for (let i = 0; i < 1_000; i++) {
      log.emit(warning(String(i)));
    }
    log.emit(warning("other", "SCHEMA_DIFFERS"));
    expect(warn).toHaveBeenCalledTimes(101);
    expect(log.warnings().at(-1)).toEqual(warning("other", "SCHEMA_DIFFERS"));
  });

  test("records non-warning events without logging to the console", () => {
    const log = createEventLog(undefined);
    log.emit(connected(1));
    expect(warn).not.toHaveBeenCalled();
    expect(error).not.toHaveBeenCalled();
    expect(log.recent()).toEqual([connected(1)]);
    expect(log.warnings()).toEqual([]);
  });
});

describe("incidents", () => {
  const pass = (ms: number) => (clock.now += ms);

  test("emits every loss, and lists the latest 100", () => {
    const log = createEventLog(undefined);
    for (let i = 0; i < 300; i++) {
      log.warn("MESSAGES_MISSED", String(Math.floor(i / 2)));
    }
    expect(warn).toHaveBeenCalledTimes(300);
    expect(log.warnings()).toEqual(Array.from({ length: 100 }, (_, i) => warning(String(50 + i), "MESSAGES_MISSED")));
  });

  test("emits a continuing problem again only after it has paused for 30 s", () => {
    const log = createEventLog(undefined);
    for (const pauseMs of [0, 29_000, 29_000, 30_000, 1]) {
      pass(pauseMs);
      log.warn("MESSAGES_DROPPED", "dropping");
      log.warn("BROKER_ADDRESS", "advice");
    }
    expect(warn.mock.calls).toEqual([
      ["danube: MESSAGES_DROPPED: dropping"],
      ["danube: BROKER_ADDRESS: advice"],
      ["danube: MESSAGES_DROPPED: dropping"],
    ]);
  });

  test("limits a flood of failed messages without silencing later failures", () => {
    const log = createEventLog(undefined);
    for (let i = 0; i < 1_000; i++) {
      log.warn("DEAD_LETTER_FAILED", String(i));
    }
    expect(warn).toHaveBeenCalledTimes(100);
    pass(30_000);
    log.warn("DEAD_LETTER_FAILED", "later");
    expect(warn).toHaveBeenLastCalledWith("danube: DEAD_LETTER_FAILED: later");
    expect(log.warnings()).toHaveLength(100);
  });
});

describe("with a listener", () => {
  test("delivers events to the listener instead of the console", () => {
    const received: DanubeEvent[] = [];
    const log = createEventLog((event) => received.push(event));
    const events = [connected(1), warning("one"), connected(1), warning("one"), connected(2)];
    events.forEach(log.emit);
    expect(received).toEqual([connected(1), warning("one"), connected(1), connected(2)]);
    expect(log.recent()).toEqual(received);
    expect(warn).not.toHaveBeenCalled();
  });

  test("logs listener exceptions and keeps delivering events", () => {
    const received: DanubeEvent[] = [];
    const failure = new Error("in the listener");
    const log = createEventLog((event) => {
      received.push(event);
      throw failure;
    });
    expect(() => log.emit(connected(1))).not.toThrow();
    log.emit(connected(2));
    expect(received).toHaveLength(2);
    expect(error.mock.calls.map(([, reason]) => reason)).toEqual([failure, failure]);
    expect(log.recent()).toHaveLength(2);
  });
});

describe("event history", () => {
  test("keeps the 100 most recent events, oldest first", () => {
    const log = createEventLog(() => {});
    for (let i = 1; i <= 250; i++) {
      log.emit(connected(i));
    }
    expect(log.recent()).toEqual(Array.from({ length: 100 }, (_, i) => connected(151 + i)));
  });

  test("keeps up to 100 warnings separately from other events", () => {
    const log = createEventLog(() => {});
    log.emit(warning("first"));
    for (let i = 0; i < 300; i++) {
      log.emit(connected(i));
    }
    expect(log.warnings()).toEqual([warning("first")]);
    for (let i = 0; i < 300; i++) {
      log.emit(warning(`number ${i}`));
    }
    expect(log.warnings()).toHaveLength(100);
    expect(log.recent()).toHaveLength(100);
  });

  test("returns copies of the event and warning lists", () => {
    const log = createEventLog(() => {});
    log.emit(warning("one"));
    log.recent().length = 0;
    log.warnings().length = 0;
    expect(log.recent()).toHaveLength(1);
    expect(log.warnings()).toHaveLength(1);
  });
});
