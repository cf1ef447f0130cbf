import { createServer, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { afterEach, expect, test } from "vitest";
import type { BrokerTransport } from "../../../../src/transport/broker-transport.ts";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import { dialNode } from "../../../../src/transport/dial/node.ts";
import { socketTransport } from "../../../../src/transport/socket/transport.ts";
import { anyRpc, unaryBytes } from "../../../support/unary-bytes.ts";

// Tests the transport against nghttp2, via node:http2, over a real socket.

let transport: BrokerTransport | undefined;
const servers: Http2Server[] = [];
const sessions = new Set<ServerHttp2Session>();

afterEach(() => {
  transport?.close();
  kill();
});

function kill(): void {
  for (const session of sessions) {
    session.destroy();
  }
  for (const server of servers.splice(0)) {
    server.close();
  }
}

async function serve(onRequest: (stream: ServerHttp2Stream, body: Buffer) => void, port = 0): Promise<number> {
  const server = createServer();
  servers.push(server);
  server.on("session", (session) => {
    sessions.add(session);
    session.on("error", () => {});
    session.once("close", () => sessions.delete(session));
  });
  server.on("stream", (stream: ServerHttp2Stream) => {
    const pieces: Buffer[] = [];
    stream.on("error", () => {});
    stream.on("data", (piece: Buffer) => pieces.push(piece));
    stream.once("end", () => onRequest(stream, Buffer.concat(pieces)));
  });
  await new Promise<void>((resolve) => void server.listen(port, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

function respond(stream: ServerHttp2Stream, body: Buffer): void {
  if (!stream.destroyed && !stream.closed) {
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.end(body);
  }
}

const header = new Headers();

/** Makes a call whose message has `size` bytes and starts with `number`. */
function call(number: number, size = 4): Promise<Uint8Array> {
  const request = Buffer.alloc(5 + size);
  request.writeUInt32BE(size, 1);
  request.writeUInt32BE(number, 5);
  return unaryBytes(transport as BrokerTransport, { rpc: anyRpc, request, header, timeoutMs: 60_000 });
}

test("neither loses nor duplicates calls when the server recycles connections with GOAWAY", {
  tags: "slow",
}, async () => {
  const done = new Map<number, number>();
  let agedSessions = 0;
  const port = await serve((stream, body) => {
    const number = body.readUInt32BE(5);
    done.set(number, (done.get(number) ?? 0) + 1);
    setTimeout(() => respond(stream, body), number % 20);
  });
  servers[0]?.on("session", (session: ServerHttp2Session) => {
    agedSessions++;
    setTimeout(() => {
      if (agedSessions % 2 === 0 && !session.destroyed) {
        session.goaway(0, 2 ** 31 - 1);
      }
      setTimeout(() => session.destroyed || session.close(), 10);
    }, 150);
  });
  transport = socketTransport(dialNode)(`http://127.0.0.1:${port}`, {});
  let calls = 0;
  const caller = async () => {
    while (agedSessions < 10 || calls < 1_000) {
      const number = ++calls;
      const response = await call(number, number % 50 === 0 ? 100_000 : 4);
      expect(Buffer.from(response).readUInt32BE(0)).toBe(number);
    }
  };
  await Promise.all(Array.from({ length: 16 }, caller));
  expect(done.size).toBe(calls);
  expect([...done.values()].every((times) => times === 1)).toBe(true);
});

test("reconnects after the server is killed and restarted", async () => {
  let receivedCount = 0;
  const port = await serve(() => void receivedCount++);
  transport = socketTransport(dialNode)(`http://127.0.0.1:${port}`, {});
  const calls = Array.from({ length: 50 }, (_, i) => call(i, 10_000).catch((reason: unknown) => reason));
  await expect.poll(() => receivedCount, { timeout: 20_000 }).toBe(50);
  kill();
  for (const failure of await Promise.all(calls)) {
    expect(failure).toBeInstanceOf(CallFailure);
    expect((failure as CallFailure).kind).toMatch(/^(lost|reset)$/);
  }
  await expect(call(1)).rejects.toMatchObject({ kind: "unreachable" });
  await serve(respond, port);
  expect(Buffer.from(await call(7)).readUInt32BE(0)).toBe(7);
});

test("completes concurrent calls whose messages exceed the flow-control windows", { tags: "slow" }, async () => {
  const port = await serve(respond);
  transport = socketTransport(dialNode)(`http://127.0.0.1:${port}`, {});
  const responses = await Promise.all(Array.from({ length: 20 }, (_, i) => call(i, 1_500_000)));
  expect(responses.map((bytes) => [bytes.length, Buffer.from(bytes).readUInt32BE(0)])).toEqual(
    responses.map((_, i) => [1_500_000, i]),
  );
});
