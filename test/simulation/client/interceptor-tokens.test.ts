import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { expect } from "vitest";
import { setUp, texts } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/orders";

/** An interceptor whose first token is always rejected, and which then calls `refresh`. */
function refreshing(refresh: (rejection: Error) => string): Interceptor {
  return (next) => (request) => {
    function call(token: string) {
      request.header.set("authorization", `Bearer ${token}`);
      return next(request);
    }
    return call("expired").catch((rejection) => call(refresh(rejection)));
  };
}

function fail(error: Error): never {
  throw error;
}

scenario.each([
  new TypeError("fetch failed"),
  new DOMException("timed out", "TimeoutError"),
  new ConnectError("down", Code.Unavailable),
])("sends and consumers outlast a token refresh that fails with %s", async (sim, error) => {
  const { app } = await setUp(sim, { tokens: ["valid"] });
  let isDown = false;
  const danube = app.connect({ interceptors: [refreshing(() => (isDown ? fail(error) : "valid"))] });
  const { send } = await danube.createProducer({ topic, resend: "never", subscriptions: [{ name: "billing" }] });
  const billing = await danube.subscribe({ topic, subscription: "billing" });
  isDown = true;
  app.link.reset();
  await sim.sleep(100);
  await expect(send("hurried", { timeoutMs: 500 })).rejects.toMatchObject({ outcome: "not-sent" });
  const sending = send("patient");
  await sim.sleep(2_000);
  isDown = false;
  await sending;
  expect(await texts(billing, 1)).toEqual(["patient"]);
});

scenario.each<[string, (rejection: Error) => Error, string | undefined]>([
  ["rethrows it", (rejection) => rejection, undefined],
  ["wraps it", (cause) => new Error("the call failed", { cause }), undefined],
  ["quotes it", ({ message }) => new Error(`the call failed: ${message}`), undefined],
  ["throws a final code", () => new ConnectError("revoked", Code.PermissionDenied), undefined],
  ["fails in a client that has its own token", () => new TypeError("fetch failed"), "expired"],
])("a rejected token is final if the interceptor %s", async (sim, _, toError, token) => {
  const { app } = await setUp(sim, { tokens: ["valid"] });
  const danube = app.connect({ token, interceptors: [refreshing((rejection) => fail(toError(rejection)))] });
  await expect(danube.createProducer({ topic })).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  expect(sim.now()).toBeLessThan(1_000);
});
