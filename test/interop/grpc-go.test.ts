import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { sleep } from "../../src/lib/timers.ts";
import { freePort, type Program, startProgram } from "../support/external-programs.ts";
import { compileGo } from "./go.ts";
import { digestOf, type OpenSession, openSession } from "./session.ts";

// Tests against grpc-go, whose servers close connections that reach a maximum age or whose clients ping too often.

const folder = mkdtempSync(join(tmpdir(), "danube-grpc-go-"));
let server: Program | undefined;
let session: OpenSession | undefined;

beforeAll(() => {
  const cwd = fileURLToPath(new URL("grpc-go/", import.meta.url));
  return compileGo("build", ["-o", join(folder, "server"), "."], { cwd });
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

afterEach(async () => {
  vi.useRealTimers();
  session?.close();
  await server?.end();
});

async function serve(options: readonly string[] = []): Promise<OpenSession> {
  const port = await freePort();
  server = await startProgram(join(folder, "server"), [`--port=${port}`, ...options], port);
  session = openSession(`http://127.0.0.1:${port}`);
  return session;
}

const fields = ["te", "trailers", "content-type", "application/grpc"];

/** Returns a length-prefixed message with a body of `bytes` bytes. */
function message(bytes: number): Buffer {
  const body = Buffer.alloc(5 + bytes, "a message ");
  body[0] = 0;
  body.writeUInt32BE(bytes, 1);
  return body;
}

test("neither loses nor duplicates calls when the server closes connections every 0.4 s", async () => {
  const { post } = await serve(["--age=400ms"]);
  const end = performance.now() + 10_000;
  let calls = 0;
  const caller = async () => {
    let count = 0;
    while (performance.now() < end) {
      const body = message(++calls % 40 === 0 ? 150_000 : calls % 400);
      const { digest, trailer } = await post("/test.Calls/Echo", { body, fields });
      expect(digest).toBe(digestOf(body));
      expect(trailer).toEqual(expect.arrayContaining(["grpc-status", "0"]));
      count = Number(trailer[trailer.indexOf("calls") + 1]);
    }
    return count;
  };
  const counts = await Promise.all(Array.from({ length: 16 }, caller));
  expect(calls).toBeGreaterThan(2_000);
  expect(Math.max(...counts)).toBe(calls);
});

test("sends fewer keepalive pings after the server enforces its ping limit", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  const { post } = await serve();
  /** Advances the keepalive clock by `seconds`, leaving time for pings to be acknowledged. */
  const quiet = async (seconds: number) => {
    for (let elapsed = 0; elapsed < seconds; elapsed += 0.5) {
      vi.advanceTimersByTime(500);
      await sleep(20);
    }
  };
  const echo = () => post("/test.Calls/Echo", { body: message(1), fields });
  /** Starts a call that the server never responds to. `over` holds its failure. */
  const wait = async () => {
    const call: { over: unknown } = { over: undefined };
    post("/test.Calls/Wait", { body: message(1), fields }).catch((reason: unknown) => {
      call.over = reason;
    });
    await sleep(200);
    return call;
  };
  await echo();
  const first = await wait();
  // Pings are sent after 1, 21, 41 and 61 s.
  await quiet(55);
  expect(first.over).toBe(undefined);
  await quiet(10);
  await expect.poll(() => first.over, { timeout: 5_000 }).toMatchObject({ kind: "lost" });
  expect((await echo()).trailer).toEqual(expect.arrayContaining(["grpc-status", "0"]));
  const second = await wait();
  await quiet(150);
  expect(second.over).toBe(undefined);
});
