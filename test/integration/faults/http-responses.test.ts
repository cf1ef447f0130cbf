import { createServer } from "node:http";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { type ConnectOptions, connect, type DanubeError } from "@danube-messaging/client";
import { describe, expect, onTestFinished, test } from "vitest";
import { type FakeResponse, type RawServer, served, startRawServer } from "./raw-servers.ts";

// Proxies and load balancers respond with HTTP statuses instead of gRPC statuses.

const topic = "/default/behind";

const http = (status: number, header = {}): FakeResponse => ({
  by(stream) {
    stream.respond({ ":status": status, "content-type": "text/html", ...header });
    stream.end("<html><h1>no</h1></html>");
  },
});

const withoutBody: FakeResponse = {
  by(stream) {
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" })).end();
  },
};

async function rejectionOf(options: ConnectOptions): Promise<DanubeError> {
  const danube = connect({ onEvent: () => {}, ...options });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  return danube.createProducer({ topic }).then(
    () => ({ code: "none", message: "expected a rejection" }) as never,
    (reason: DanubeError) => reason,
  );
}

async function serve(respond: Parameters<typeof startRawServer>[0]): Promise<RawServer & { url: string }> {
  const server = await startRawServer(respond);
  onTestFinished(server.close);
  return { ...server, url: `http://127.0.0.1:${server.port}` };
}

const variants: Record<string, Partial<ConnectOptions>> = {
  "socket transport": { transport: "socket" },
  "socket transport with an interceptor": { transport: "socket", interceptors: [(next) => (request) => next(request)] },
  "node transport": { transport: "node" },
  "custom transport": { transport: (baseUrl) => createGrpcTransport({ baseUrl }) },
};

const codes: [status: number, code: string][] = [
  [301, "PROTOCOL"],
  [400, "PROTOCOL"],
  [401, "UNAUTHENTICATED"],
  [403, "PERMISSION_DENIED"],
  [404, "PROTOCOL"],
  [500, "PROTOCOL"],
  [502, "TIMEOUT"],
];
/** Uses a short timeout only for cases that are expected to time out. */
const timeFor = (code: string) => ({ createTimeoutMs: code === "TIMEOUT" ? 1_500 : 20_000 });

for (const [label, options] of Object.entries(variants)) {
  describe(label, () => {
    test.each(codes)("maps HTTP %d to %s and reports the URL and status", async (status, code) => {
      const otherServer = await serve(served);
      const { url, calls } = await serve(() => http(status, { location: `${otherServer.url}/login?secret=1` }));
      const error = await rejectionOf({ ...options, ...timeFor(code), brokers: url });
      expect(error).toMatchObject({ code });
      expect(error.message).toContain(
        `${url} responded with HTTP ${status} (a redirect to ${otherServer.url}/login, which is not followed) instead of gRPC`,
      );
      expect(otherServer.calls).toEqual([]);
      // An HTTP error must not trigger protocol version detection.
      expect(new Set(calls.map(({ rpc }) => rpc))).not.toContain("ListVersions");
    });

    test("refreshes the token after HTTP 401", async () => {
      const { url } = await serve((call) => (call.header.authorization === "Bearer new" ? served(call) : http(401)));
      const tokens = ["old", "new", "unused"];
      const danube = connect({ ...options, brokers: url, onEvent: () => {}, token: () => tokens.shift() as string });
      onTestFinished(() => danube.close());
      await (await danube.createProducer({ topic })).send("x");
      expect(tokens).toEqual(["unused"]);
    });

    test("rejects a send with PERMISSION_DENIED after HTTP 403, without retrying", async () => {
      const { url, calls } = await serve((call) => (call.rpc === "SendMessage" ? http(403) : served(call)));
      const danube = connect({ ...options, brokers: url, onEvent: () => {} });
      onTestFinished(() => danube.close());
      const { send } = await danube.createProducer({ topic });
      await expect(send("x")).rejects.toMatchObject({ code: "PERMISSION_DENIED", outcome: "rejected" });
      expect(calls.filter(({ rpc }) => rpc === "SendMessage").length).toBe(1);
    });

    test("reports an unknown outcome if a proxy drops the body of an acknowledgement", async () => {
      const { url, calls } = await serve((call) => (call.rpc === "SendMessage" ? withoutBody : served(call)));
      await using danube = connect({ ...options, brokers: url, onEvent: () => {} });
      const { send } = await danube.createProducer({ topic, resend: "never" });
      await expect(send("x")).rejects.toMatchObject({ outcome: "unknown" });
      expect(calls.filter(({ rpc }) => rpc === "SendMessage").length).toBe(1);
    });

    test("does not treat HTTP 404 as a sign of an older protocol version", async () => {
      const { url, calls } = await serve((call) => (call.rpc === "CreateProducer" ? http(404) : served(call)));
      expect(await rejectionOf({ ...options, brokers: url })).toMatchObject({ code: "PROTOCOL" });
      expect(calls.filter(({ rpc }) => rpc === "CreateProducer").length).toBe(1);
      expect(calls.filter(({ rpc }) => rpc === "ListVersions")).toEqual([]);
    });

    test("tries the next seed broker if the first responds with HTTP 401", async () => {
      const [web, broker] = [await serve(() => http(401)), await serve(served)];
      const danube = connect({ ...options, brokers: [web.url, broker.url], onEvent: () => {} });
      onTestFinished(() => danube.close());
      await (await danube.createProducer({ topic })).send("x");
    });
  });
}

describe("an HTTP/1 server without HTTP/2 support", () => {
  const text = "<html><center>nginx</center></html>";
  test.each<[status: string, code: string, said?: string]>([
    ["400 Bad Request", "PROTOCOL"],
    ["301 Moved Permanently\r\nLocation: https://danube.invalid/?a=b", "PROTOCOL", "https://danube.invalid/, which"],
    ["200 OK", "PROTOCOL"],
    ["502 Bad Gateway", "TIMEOUT"],
  ])("reports the HTTP/1 response %s", async (status, code, expectedText = "over HTTP/1") => {
    const server = createTcpServer((socket) => {
      socket.on("error", () => {});
      socket.once("data", () => socket.end(`HTTP/1.1 ${status}\r\nContent-Length: ${text.length}\r\n\r\n${text}`));
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const error = await rejectionOf({ transport: "socket", ...timeFor(code), brokers: url });
    expect(error).toMatchObject({ code });
    expect(error.message).toContain(`${url} responded with HTTP ${status.slice(0, 3)} (over HTTP/1`);
    expect(error.message).toContain(expectedText);
    expect(error.message).not.toContain("nginx");
  });
});

describe("fetch transport", () => {
  test.each(codes.filter(([status]) => status !== 301))("maps HTTP %d to %s", async (status, code) => {
    const tokens: (string | undefined)[] = [];
    const server = createServer((request, response) => {
      tokens.push(request.headers.authorization);
      response.writeHead(status, { "content-type": "text/plain", "content-length": 2 }).end("no");
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => {
      server.closeAllConnections();
      server.close();
    });
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    let tokenCalls = 0;
    const error = await rejectionOf({
      transport: "fetch",
      ...timeFor(code),
      brokers: url,
      token: () => `token-${++tokenCalls}`,
    });
    expect(error).toMatchObject({ code });
    expect(error.message).toContain(`${url} responded with HTTP ${status} (no) instead of gRPC-Web`);
    expect(tokenCalls).toBe(status === 401 ? 2 : 1);
    expect(tokens[0]).toBe("Bearer token-1");
  });
});
