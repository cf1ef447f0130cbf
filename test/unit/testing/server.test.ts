import { createServer } from "node:net";
import { expect, test } from "vitest";
import { createHttp2Server } from "../../../src/testing/server/server.ts";
import { settled, trackPromise } from "../../support/outcomes.ts";

const options = { host: "127.0.0.1", tls: undefined, handler() {} };

/** Occupies a port and returns a function that releases it. */
async function occupy(port: number): Promise<() => void> {
  const other = createServer();
  await new Promise<void>((resolve) => void other.listen(port, "127.0.0.1", resolve));
  return () => void other.close();
}

test("waits for the port to become free on restart", async () => {
  const server = createHttp2Server({ ...options, port: 0 });
  await server.start();
  const port = server.port();
  await server.stop();
  const release = await occupy(port);
  const started = trackPromise(server.start());
  await new Promise((resolve) => setTimeout(resolve, 150));
  await settled();
  expect(started.state).toBe("pending");
  release();
  await expect.poll(() => started.state).toBe("resolved");
  expect([server.port(), server.isListening()]).toEqual([port, true]);
  await server.stop();
});

test("does not start listening if the server is stopped while the port is in use", async () => {
  const server = createHttp2Server({ ...options, port: 0 });
  await server.start();
  const port = server.port();
  await server.stop();
  const release = await occupy(port);
  const started = server.start();
  await server.stop();
  release();
  await started;
  expect(server.isListening()).toBe(false);
  (await occupy(port))();
});

test("picks a port below the ephemeral range", async () => {
  const server = createHttp2Server({ ...options, port: 0 });
  await server.start();
  expect(server.port()).toBeGreaterThanOrEqual(20_000);
  expect(server.port()).toBeLessThan(32_768);
  await server.stop();
});

test("fails immediately on first start if the port is in use", async () => {
  const first = createHttp2Server({ ...options, port: 0 });
  await first.start();
  const second = createHttp2Server({ ...options, port: first.port() });
  await expect(second.start()).rejects.toMatchObject({ code: "EADDRINUSE" });
  await first.stop();
});
