import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { afterEach, expect, test } from "vitest";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import type { ByteStream } from "../../../../src/transport/dial/byte-stream.ts";
import { dialNode } from "../../../../src/transport/dial/node.ts";

let server: Server;
const open: { destroy(): void }[] = [];

afterEach(() => {
  for (const one of open.splice(0)) {
    one.destroy();
  }
  server.close();
});

async function listen(onSocket: (socket: Socket) => void): Promise<string> {
  server = createServer({ allowHalfOpen: true }, (socket) => {
    open.push(socket.on("error", () => {}));
    onSocket(socket);
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Dials `url` and returns the events up to the close. */
function dial(url: string, act: (stream: ByteStream, told: string) => void = () => {}): Promise<string[]> {
  return new Promise((resolve) => {
    const told: string[] = [];
    const tell = (word: string) => {
      told.push(word);
      act(stream, word);
    };
    const stream = dialNode(url, undefined, {
      onOpen: () => tell("open"),
      onBytes: (bytes) => tell(`bytes ${Buffer.from(bytes)}`),
      onDrain: () => tell("drain"),
      onClose(failure) {
        expect(failure === undefined || failure instanceof CallFailure).toBe(true);
        tell(`close ${failure?.kind}`);
        resolve(told);
      },
    });
    open.push(stream);
    expect(told).toEqual([]);
  });
}

test('reports a closed port as "unreachable" exactly once', async () => {
  const url = await listen(() => {});
  await new Promise((resolve) => server.close(resolve));
  expect(await dial(url)).toEqual(["close unreachable"]);
});

test("closes without an error after destroy()", async () => {
  const url = await listen(() => {});
  const told = await dial(url, (it, word) => word === "open" && it.destroy());
  expect(told).toEqual(["open", "close undefined"]);
});

test("delivers the remaining data when the peer closes the connection", async () => {
  const url = await listen((socket) => socket.end("bye"));
  expect(await dial(url)).toEqual(["open", "bytes bye", "close undefined"]);
});

test('reports a TCP reset as "lost"', async () => {
  const url = await listen((socket) => socket.once("data", () => socket.resetAndDestroy()));
  expect(await dial(url, (it, word) => word === "open" && it.write(Buffer.from("x")))).toEqual(["open", "close lost"]);
});

test("closes the socket without flushing if the peer stops reading and disconnects", async () => {
  const url = await listen((socket) => {
    socket.pause();
    setTimeout(() => socket.end("bye"), 50);
  });
  const told = await dial(url, (it, word) => {
    if (word === "open") {
      expect(it.write(new Uint8Array(30_000_000))).toBe(false);
    }
  });
  expect(told).toEqual(["open", "bytes bye", "close undefined"]);
});

test("flushes data that was written before end()", async () => {
  let got = 0;
  const url = await listen((socket) => {
    socket.on("data", ({ length }) => (got += length));
    socket.once("end", () => socket.end());
  });
  const told = await dial(url, (it, word) => {
    if (word === "open") {
      it.write(new Uint8Array(10_000_000));
    } else if (word === "drain") {
      it.write(new Uint8Array(1_000));
      it.end();
      expect(it.write(Buffer.from("more"))).toBe(true);
    }
  });
  expect([told, got]).toEqual([["open", "drain", "close undefined"], 10_001_000]);
});

test("does not overwrite received chunks with later reads", async () => {
  const sent = Array.from({ length: 200 }, (_, i) => Buffer.alloc(5_000, i));
  const url = await listen(async (socket) => {
    for (const piece of sent) {
      await new Promise((resolve) => socket.write(piece, resolve));
    }
    socket.end();
  });
  const chunks: Uint8Array[] = [];
  await new Promise<void>((resolve) => {
    const stream = dialNode(url, undefined, {
      onOpen() {},
      onBytes: (bytes) => void chunks.push(bytes),
      onDrain() {},
      onClose: () => resolve(),
    });
    open.push(stream);
  });
  expect(Buffer.compare(Buffer.concat(chunks), Buffer.concat(sent))).toBe(0);
});

test("allows written buffers to be reused once isTaken() returns true", async () => {
  const pieces = Array.from({ length: 300 }, (_, i) => new Uint8Array(20_000).fill(i));
  const wanted = Buffer.concat(pieces);
  const got: Buffer[] = [];
  const url = await listen(async (socket) => {
    for await (const chunk of socket) {
      got.push(chunk as Buffer);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    socket.end();
  });
  let changed = 0;
  async function write(stream: ByteStream): Promise<void> {
    for (const [i, piece] of pieces.entries()) {
      stream.write(piece);
      if (i % 10 === 9) {
        // Vary whether the data is consumed immediately or has to wait for the reader.
        await new Promise((resolve) => setTimeout(resolve, i % 3));
      }
      if (stream.isTaken()) {
        for (; changed <= i; changed++) {
          pieces[changed]?.fill(255);
        }
      }
    }
    stream.end();
  }
  await new Promise<void>((resolve) => {
    const stream = dialNode(url, undefined, {
      onOpen() {
        void write(stream);
      },
      onBytes() {},
      onDrain() {},
      onClose: () => resolve(),
    });
    open.push(stream);
  });
  expect(changed).toBeGreaterThan(0);
  expect(Buffer.compare(Buffer.concat(got), wanted)).toBe(0);
});

test('reports an invalid client certificate as an "untrusted" failure', async () => {
  const failures = await new Promise<unknown[]>((resolve) => {
    const told: unknown[] = [];
    dialNode(
      "https://127.0.0.1:9",
      { tls: { cert: "garbage", key: "garbage" } },
      {
        onOpen: () => void told.push("open"),
        onBytes() {},
        onDrain() {},
        onClose: (failure) => resolve([...told, failure]),
      },
    );
  });
  expect(failures).toEqual([expect.objectContaining({ name: "CallFailure", kind: "untrusted" })]);
});
