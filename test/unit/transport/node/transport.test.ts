import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { createNodeTransport } from "../../../../src/transport/node/transport.ts";
import { read } from "../../support/reading.ts";

// The client makes the same call again a few times after the one, and looks for another broker after the other.
test.each<[what: string, kind: string, end: (stream: ServerHttp2Stream) => void]>([
  ["a call that is reset with CANCEL was broken off", "reset", (stream) => stream.close(8)],
  ["a call that is reset with INTERNAL_ERROR was broken off", "reset", (stream) => stream.close(2)],
  ["a call whose connection ends was lost", "lost", ({ session }) => session?.destroy()],
])("%s", async (_, kind, end) => {
  const server = createServer();
  server.on("stream", (stream) => {
    stream.on("error", () => {});
    end(stream);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const transport = createNodeTransport(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {});
  try {
    const reading = read(transport);
    await reading.over;
    expect(reading.told).toEqual([kind]);
  } finally {
    transport.close();
    server.close();
  }
});
