import type { Interceptor } from "@connectrpc/connect";
import { afterEach, expect, test, vi } from "vitest";
import { prefixBytes } from "../../../src/transport/broker-transport.ts";
import { createFixture } from "../../support/fixture.ts";

// Imitates Firefox's `fetch`, to fail a consumer's stream but not the call that probes it. The browser suite has the
// real engines.

vi.hoisted(() => vi.stubGlobal("navigator", { userAgent: "Mozilla/5.0 (rv:153.0) Gecko/20100101 Firefox/153.0" }));

const topic = "/default/news";
const nativeFetch = fetch;
afterEach(() => void vi.stubGlobal("fetch", nativeFetch));

/** `statusOf` returns the status with which the Nth stream of a consumer is refused, after its probe has responded. */
async function subscribeInFirefox(statusOf: (stream: number) => number | undefined, interceptors: Interceptor[] = []) {
  const { broker, client } = await createFixture({ web: true });
  await broker.createTopic(topic, { dispatch: "reliable" });
  let streams = 0;
  vi.stubGlobal("fetch", async (url: string, init: RequestInit) => {
    const isStream = String(url).endsWith("/ReceiveMessages") && (init.body as Uint8Array).length > prefixBytes;
    const status = isStream ? statusOf(++streams) : undefined;
    if (status !== undefined) {
      await vi.waitFor(() => expect(danube.status().subscriptions[0]?.partitions[0]?.state).toBe("attached"), 10_000);
      const headers = { "content-type": "application/grpc-web", "grpc-status": String(status), "grpc-message": "no" };
      return new Response(null, { headers });
    }
    const response = await nativeFetch(url, init);
    const [firstByte, body] = (response.body as ReadableStream).tee();
    await firstByte.getReader().read();
    return new Response(body, response);
  });
  const danube = client({ brokers: String(broker.webUrl), transport: "fetch", interceptors, attemptTimeoutMs: 2_000 });
  const news = await danube.subscribe({ topic, subscription: "page" });
  return { broker, news, streams: () => streams };
}

test("a refusal that arrives after the probe's response fails the subscription", async () => {
  const { news, streams } = await subscribeInFirefox(() => 7);
  await expect(news.messages().next()).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  expect(streams()).toBe(1);
});

test("a transient failure that arrives after the probe's response is retried", async () => {
  const { broker, news } = await subscribeInFirefox((stream) => (stream === 1 ? 14 : undefined));
  await broker.publish(topic, "first");
  expect((await news.messages().next()).value?.text()).toBe("first");
});

test.each([
  ["delays", () => new Promise((resolve) => setTimeout(resolve, 500))],
  ["never forwards", () => new Promise(() => {})],
])("subscribe resolves only after its stream was requested, if an interceptor %s the request", async (_, wait) => {
  let hasSubscribed = false;
  let hasWaited = false;
  const delayFirstStream: Interceptor = (next) => async (request) => {
    hasSubscribed ||= request.method.name === "Subscribe";
    if (request.stream && hasSubscribed && !hasWaited) {
      hasWaited = true;
      await wait();
    }
    return next(request);
  };
  const { streams } = await subscribeInFirefox(() => undefined, [delayFirstStream]);
  expect([hasWaited, streams() > 0]).toEqual([true, true]);
});
