import { once } from "node:events";
import { constants, createServer, type Http2Server, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { createNodeSession, type NodeSession } from "../../../../src/transport/node/session.ts";

describe("canceled calls over node:http2", () => {
  let server: Http2Server;
  let session: NodeSession;
  /** The streams that the server has received, and how many of them were reset. */
  let accepted: ServerHttp2Stream[];
  let reset: number;

  async function serve(settings = {}) {
    server = createServer({ settings });
    server.on("stream", (stream: ServerHttp2Stream) => {
      accepted.push(stream);
      stream.on("error", () => {});
      stream.once("aborted", () => reset++);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    session = createNodeSession(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  }

  beforeEach(() => {
    accepted = [];
    reset = 0;
  });
  afterEach(() => {
    session.close();
    server.close();
  });

  async function call() {
    const request = await session.request("/", {});
    request.stream.on("error", () => {});
    request.stream.end("a message");
    const { stream } = request;
    return { stream: stream.resume(), giveUp: () => request.cancel(() => stream.close(constants.NGHTTP2_CANCEL)) };
  }

  const calls = (count: number) => Promise.all(Array.from({ length: count }, call));

  test("sends resets in batches of 16 until the server responds on a newer stream", async () => {
    await serve();
    const canceled = await calls(100);
    const last = await call();
    await expect.poll(() => accepted.length).toBe(101);
    canceled.forEach(({ giveUp }) => void giveUp());
    await expect.poll(() => reset).toBe(16);
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(reset).toBe(16);
    accepted.at(-1)?.respond({}, { endStream: true });
    await once(last.stream, "response");
    await expect.poll(() => reset).toBe(100);
  });

  test("skips a pending reset if the response arrives first", async () => {
    await serve();
    const canceled = await calls(40);
    await expect.poll(() => accepted.length).toBe(40);
    const closed = canceled.map(({ stream, giveUp }) => {
      giveUp();
      return once(stream, "close");
    });
    await expect.poll(() => reset).toBe(16);
    accepted.filter(({ aborted }) => !aborted).forEach((stream) => void stream.end("an answer"));
    await Promise.all(closed);
    expect(reset).toBe(16);
  });

  test("never sends a queued call that is canceled", async () => {
    await serve({ maxConcurrentStreams: 1 });
    const first = await call();
    await expect.poll(() => accepted.length).toBe(1);
    const canceled = await calls(10);
    const closed = canceled.map(({ stream, giveUp }) => {
      giveUp();
      return once(stream, "close");
    });
    await new Promise((resolve) => setTimeout(resolve, 200));
    accepted[0]?.respond({}, { endStream: true });
    await once(first.stream, "response");
    await Promise.all(closed);
    await call();
    await expect.poll(() => accepted.length).toBe(2);
  });
});
