import { getEventListeners } from "node:events";
import { describe, expect, test, vi } from "vitest";
import { unlessAborted } from "../../../src/lib/abort.ts";
import { singleFlight } from "../../../src/lib/single-flight.ts";
import { rejection, settled, trackPromise } from "../../support/outcomes.ts";

/** A work function whose runs the test settles manually. */
function createManualOperation<V>() {
  const runs: { abandoned: AbortSignal; resolve(value: V): void; reject(reason: unknown): void }[] = [];
  const operation = (abandoned: AbortSignal) =>
    new Promise<V>((resolve, reject) => void runs.push({ abandoned, resolve, reject }));
  return { runs, operation };
}

describe("singleFlight", () => {
  test("shares one run per key between concurrent callers", async () => {
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const a = [flight("a", operation), flight("a", operation), flight("a", operation)];
    const b = flight("b", operation);
    expect(runs).toHaveLength(2);
    runs[0]?.resolve("of a");
    runs[1]?.resolve("of b");
    expect(await Promise.all(a)).toEqual(["of a", "of a", "of a"]);
    expect(await b).toBe("of b");
  });

  test("does not cache results after a run settles", async () => {
    const flight = singleFlight<string, number>();
    let runs = 0;
    const operation = async () => ++runs;
    expect(await flight("a", operation)).toBe(1);
    expect(await flight("a", operation)).toBe(2);
  });

  test("shares a failure between concurrent callers", async () => {
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const pending = [flight("a", operation), flight("a", operation)].map(rejection);
    const reason = new Error("no");
    runs[0]?.reject(reason);
    expect(await Promise.all(pending)).toEqual([reason, reason]);
    const next = flight("a", operation);
    runs[1]?.resolve("yes");
    expect(await next).toBe("yes");
  });

  test("turns a synchronous exception into a rejection", async () => {
    const flight = singleFlight<string, string>();
    const reason = new Error("at once");
    const broken = () => {
      throw reason;
    };
    expect(await rejection(flight("a", broken))).toBe(reason);
    expect(await flight("a", async () => "then")).toBe("then");
  });

  test("rejects only the caller whose signal aborts", async () => {
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const controller = new AbortController();
    const aborted = rejection(flight("a", operation, controller.signal));
    const staying = flight("a", operation, new AbortController().signal);
    const reason = new Error("had enough");
    controller.abort(reason);
    expect(await aborted).toBe(reason);
    expect(runs[0]?.abandoned.aborted).toBe(false);
    runs[0]?.resolve("done");
    expect(await staying).toBe("done");
    expect(runs).toHaveLength(1);
  });

  test("aborts the work only when the last caller aborts", async () => {
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const controllers = [new AbortController(), new AbortController()];
    const aborted = controllers.map(({ signal }) => rejection(flight("a", operation, signal)));
    controllers[0]?.abort();
    await settled();
    expect(runs[0]?.abandoned.aborted).toBe(false);
    controllers[1]?.abort();
    await Promise.all(aborted);
    expect(runs[0]?.abandoned.aborted).toBe(true);
  });

  test("keeps the work running for a caller without a signal", async () => {
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const controller = new AbortController();
    const staying = flight("a", operation);
    const aborted = rejection(flight("a", operation, controller.signal));
    controller.abort();
    await aborted;
    expect(runs[0]?.abandoned.aborted).toBe(false);
    runs[0]?.resolve("done");
    expect(await staying).toBe("done");
  });

  test("starts a new run after all callers abort", async () => {
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const controller = new AbortController();
    const aborted = rejection(flight("a", operation, controller.signal));
    controller.abort();
    await aborted;

    const second = flight("a", operation);
    expect(runs).toHaveLength(2);
    runs[0]?.resolve("too late");
    await settled();
    // Settling the old run must not remove the new run from the map.
    const third = flight("a", operation);
    expect(runs).toHaveLength(2);
    runs[1]?.resolve("new");
    expect(await Promise.all([second, third])).toEqual(["new", "new"]);
  });

  test("does not cause an unhandled rejection when abandoned work fails", async () => {
    const unhandled = vi.fn();
    process.on("unhandledRejection", unhandled);
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const controller = new AbortController();
    const aborted = rejection(flight("a", operation, controller.signal));
    controller.abort();
    await aborted;
    runs[0]?.reject(new Error("late"));
    await new Promise((resolve) => setTimeout(resolve, 0));
    process.off("unhandledRejection", unhandled);
    expect(unhandled).not.toHaveBeenCalled();
  });

  test("does not start the work if the signal is already aborted", async () => {
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const reason = new Error("before");
    expect(await rejection(flight("a", operation, AbortSignal.abort(reason)))).toBe(reason);
    expect(runs).toHaveLength(0);
  });

  test("removes its listeners from callers' signals", async () => {
    const flight = singleFlight<string, string>();
    const { runs, operation } = createManualOperation<string>();
    const { signal } = new AbortController();
    const pending = trackPromise(flight("a", operation, signal));
    runs[0]?.resolve("done");
    await settled();
    expect(pending).toEqual({ state: "resolved", value: "done" });
    expect(getEventListeners(signal, "abort")).toEqual([]);
  });
});

describe("unlessAborted", () => {
  const reason = new Error("enough");
  const neverSettles = new Promise<string>(() => {});

  test("settles like the promise, with or without a signal", async () => {
    for (const signal of [undefined, new AbortController().signal]) {
      expect(await unlessAborted(Promise.resolve("done"), signal)).toBe("done");
      expect(await rejection(unlessAborted(Promise.reject(reason), signal))).toBe(reason);
    }
  });

  test("rejects with the abort reason if the signal aborts first", async () => {
    const controller = new AbortController();
    const result = trackPromise(unlessAborted(neverSettles, controller.signal));
    await settled();
    expect(result.state).toBe("pending");
    controller.abort(reason);
    await settled();
    expect(result).toEqual({ state: "rejected", value: reason });
  });

  // An already aborted signal fires no event.
  test("rejects if the signal is already aborted", async () => {
    const result = trackPromise(unlessAborted(neverSettles, AbortSignal.abort(reason)));
    await settled();
    expect(result).toEqual({ state: "rejected", value: reason });
  });
});
