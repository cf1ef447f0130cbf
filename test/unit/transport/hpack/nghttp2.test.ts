import { once } from "node:events";
import http2, {
  type ClientHttp2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
  type ServerStreamResponseOptions,
} from "node:http2";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { createDecoder } from "../../../../src/transport/http2/hpack/decoder.ts";
import { createEncoder, prepareFields } from "../../../../src/transport/http2/hpack/encoder.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { createHttp2Peer, endFlags, frame, preface } from "./http2-peer.ts";
import { indexedNames, randomValue } from "./lists.ts";

// Tests HPACK against nghttp2, via node:http2. It indexes nearly every field, evicts entries, and rejects blocks that
// do not start with an expected table size update.

const rounds = 300;

/** Names are unique, because node:http2 joins or drops repeated headers. */
function randomHeaders(random: Random): Record<string, string> {
  const names = ["x-repeats", "x-also", "x-varies", "authorization", "user-agent", "x-a-long-name-bin"];
  return Object.fromEntries(
    names.filter(() => random.next() < 0.6).map((name) => [name, randomValue(random)] as const),
  );
}

const flat = (headers: Record<string, string>) => Object.entries(headers).flat();

/** Removes fields by name, such as those that node:http2 adds. */
function omitFields(fields: readonly string[], ...names: string[]): string[] {
  return fields.filter((_, i) => !names.includes(fields[i - (i % 2)] as string));
}

async function listening(server: { listen(port: number): unknown; address(): unknown }): Promise<number> {
  server.listen(0);
  await once(server as never, "listening");
  return (server.address() as AddressInfo).port;
}

describe("with an nghttp2 server", () => {
  /** Encodes requests and decodes responses while both table sizes change randomly. */
  async function exchange(theirSizes: readonly number[], ourSizes: readonly number[]): Promise<void> {
    const random = seeded(theirSizes.length + ourSizes.length);
    const server = http2.createServer({ settings: { headerTableSize: theirSizes[0] as number } });
    const requests: string[][] = [];
    const responses: Record<string, string>[] = [];
    server.on("stream", (stream: ServerHttp2Stream, _headers, _flags, raw: string[]) => {
      requests.push(raw);
      const responseHeaders = randomHeaders(random);
      responses.push(responseHeaders);
      // Documented, but not in the types.
      const options = { endStream: true, sendDate: false } as ServerStreamResponseOptions;
      stream.respond({ ":status": 200, ...responseHeaders }, options);
      if (random.below(10) === 0) {
        stream.session?.settings({ headerTableSize: random.pick(theirSizes) });
      }
    });
    const socket = connect(await listening(server));
    onTestFinished(() => void server.close());
    onTestFinished(() => void socket.destroy());

    const peer = createHttp2Peer(socket);
    const encoder = createEncoder({ indexed: indexedNames });
    peer.onTableSize = encoder.setMaxTableSize;
    const decoder = createDecoder({ maxTableSize: Math.max(...ourSizes), maxListSize: 100_000 });
    socket.write(preface);
    peer.tableSize(ourSizes[0] as number);
    const prepared = prepareFields(flat({ ":method": "POST", ":scheme": "http", ":path": "/a/B", ":authority": "b" }));

    for (let round = 0; round < rounds; round++) {
      const fields = flat(randomHeaders(random));
      const block = encoder.encodePrepared(prepared, fields);
      peer.send(frame.headers, endFlags, 2 * round + 1, block);
      const responseHeaders = await peer.headers();
      expect(requests[round]).toEqual([...prepared.fields, ...fields]);
      expect(decoder.decode(responseHeaders.block)).toEqual([":status", "200", ...flat(responses[round] ?? {})]);
      expect(decoder.table.size).toBeLessThanOrEqual(decoder.table.maxSize);
      if (random.below(10) === 0) {
        peer.tableSize(random.pick(ourSizes));
      }
    }
  }

  test("exchanges headers with 4,096-byte tables", () => exchange([4_096], [4_096]));
  test("exchanges headers if the client disables its table", () => exchange([4_096], [0]));
  test("exchanges headers if the server disables its table", () => exchange([0], [4_096]));
  test("exchanges headers that do not fit in the tables", () => exchange([128], [128]));
  test("exchanges headers while the table sizes change", () =>
    exchange([4_096, 0, 100, 65_536, 300], [4_096, 0, 100, 65_536, 300]));
});

describe("with an nghttp2 client", () => {
  async function exchange(theirSizes: readonly number[], ourSizes: readonly number[]): Promise<void> {
    const random = seeded(theirSizes.length + ourSizes.length);
    const server = createServer();
    const port = await listening(server);
    const client: ClientHttp2Session = http2.connect(`http://127.0.0.1:${port}`, {
      settings: { headerTableSize: theirSizes[0] as number },
    });
    const [socket] = (await once(server, "connection")) as [Socket];
    onTestFinished(() => void server.close());
    onTestFinished(() => void client.destroy());

    const peer = createHttp2Peer(socket, { skip: preface.length });
    const encoder = createEncoder({ indexed: indexedNames });
    peer.onTableSize = encoder.setMaxTableSize;
    // Until it receives the server's SETTINGS, nghttp2 encodes for the default table size.
    const decoder = createDecoder({ maxTableSize: Math.max(4_096, ...ourSizes), maxListSize: 100_000 });
    peer.tableSize(ourSizes[0] as number);

    for (let round = 0; round < rounds; round++) {
      const [headers, responseHeaders] = [randomHeaders(random), randomHeaders(random)];
      const stream = client.request({ ":path": "/a/B", ":method": "POST", ...headers }, { endStream: true });
      const request = await peer.headers();
      const names = [":method", ":scheme", ":authority", ":path"];
      expect(omitFields(decoder.decode(request.block), ...names)).toEqual(flat(headers));
      const arrived = once(stream, "response");
      peer.send(
        frame.headers,
        endFlags,
        request.streamId,
        encoder.encode([":status", "200", ...flat(responseHeaders)]),
      );
      const [, , raw] = (await arrived) as [IncomingHttpHeaders, number, string[]];
      expect(raw).toEqual([":status", "200", ...flat(responseHeaders)]);
      stream.close();
      if (random.below(10) === 0) {
        client.settings({ headerTableSize: random.pick(theirSizes) });
        peer.tableSize(random.pick(ourSizes));
      }
    }
  }

  test("exchanges client headers with 4,096-byte tables", () => exchange([4_096], [4_096]));
  test("exchanges client headers with both tables disabled", () => exchange([0], [0]));
  test("exchanges client headers that do not fit in the tables", () => exchange([128], [128]));
  test("exchanges client headers while the table sizes change", () =>
    exchange([4_096, 0, 100, 65_536, 300], [4_096, 0, 100, 65_536, 300]));

  test("decodes Huffman-coded values that contain every nonzero byte value", async () => {
    const server = createServer();
    const port = await listening(server);
    const client = http2.connect(`http://127.0.0.1:${port}`);
    const [socket] = (await once(server, "connection")) as [Socket];
    onTestFinished(() => void server.close());
    onTestFinished(() => void client.destroy());
    const peer = createHttp2Peer(socket, { skip: preface.length });
    peer.tableSize(0);
    const decoder = createDecoder({ maxTableSize: 4_096, maxListSize: 100_000 });
    for (let octet = 1; octet < 256; octet++) {
      // Enough short codes for nghttp2 to choose Huffman coding.
      const value = `aaaaaaaaaaaaaaaa${String.fromCharCode(octet)}aaaaaaaaaaaaaaaa`;
      client.request({ ":path": "/", "x-value": value }, { endStream: true }).on("error", () => {});
      expect(decoder.decode((await peer.headers()).block).slice(-2)).toEqual(["x-value", value]);
    }
  });
});
