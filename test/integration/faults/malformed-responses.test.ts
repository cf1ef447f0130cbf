import { createServer, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo, Socket } from "node:net";
import { create, toBinary } from "@bufbuild/protobuf";
import type { DanubeEvent } from "@danube-messaging/client";
import { describe, expect, onTestFinished, test } from "vitest";
import {
  TopicLookupResponse_LookupType as LookupType,
  MessageResponseSchema,
  ProducerResponseSchema,
  TopicLookupResponseSchema,
  TopicPartitionsResponseSchema,
} from "../../../gen/danube/danube_api_pb.ts";
import { connect } from "./connect.ts";

// A fake broker that writes responses frame by frame, so that it can truncate them in ways that no gRPC server would.

const headers = { ":status": 200, "content-type": "application/grpc+proto" };

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

function respondOk(stream: ServerHttp2Stream, message: Uint8Array): void {
  stream.respond(headers, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
  stream.end(framed(message));
}

const acknowledgement = toBinary(MessageResponseSchema, create(MessageResponseSchema, { requestId: 1n }));

interface RawBroker {
  url: string;
  /** Number of SendMessage calls received. */
  sends(): number;
}

/** `misbehave` handles the SendMessage calls that `isOdd` selects (default: the second). Other calls are handled normally. */
async function serve(
  misbehave: (stream: ServerHttp2Stream, cut: () => void) => void,
  age?: (session: ServerHttp2Session) => void,
  isOdd = (send: number): boolean => send === 2,
): Promise<RawBroker> {
  const server: Http2Server = createServer();
  const sockets = new Set<Socket>();
  let sends = 0;
  let url = "";
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    socket.on("error", () => {});
    socket.on("close", () => sockets.delete(socket));
  });
  server.on("session", (session) => {
    session.on("error", () => {});
    age?.(session);
  });
  server.on("stream", (stream: ServerHttp2Stream, { ":path": path = "" }) => {
    stream.on("error", () => {});
    stream.resume();
    stream.on("end", () => {
      if (path.endsWith("TopicLookup")) {
        const response = { responseType: LookupType.Connect, connectUrl: url, brokerUrl: url };
        respondOk(stream, toBinary(TopicLookupResponseSchema, create(TopicLookupResponseSchema, response)));
      } else if (path.endsWith("TopicPartitions")) {
        const partitions = ["/default/odd", "/default/aging"];
        respondOk(
          stream,
          toBinary(TopicPartitionsResponseSchema, create(TopicPartitionsResponseSchema, { partitions })),
        );
      } else if (path.endsWith("CreateProducer")) {
        respondOk(stream, toBinary(ProducerResponseSchema, create(ProducerResponseSchema, { producerId: 5n })));
      } else if (!path.endsWith("SendMessage")) {
        stream.respond({ ...headers, "grpc-status": "7" }, { endStream: true });
      } else if (isOdd(++sends)) {
        misbehave(stream, () => sockets.forEach((socket) => void socket.destroy()));
      } else {
        respondOk(stream, acknowledgement);
      }
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  onTestFinished(() => {
    server.close();
    sockets.forEach((socket) => void socket.destroy());
  });
  return { url, sends: () => sends };
}

const defer = (fn: () => void) => setTimeout(fn, 20);

describe("retries a send when", () => {
  const badResponses: Record<string, (stream: ServerHttp2Stream, cut: () => void) => void> = {
    "the stream is closed with NO_ERROR before a response": (stream) => stream.close(0),
    "the stream is closed after the response message": (stream) => {
      stream.respond(headers, { waitForTrailers: true });
      stream.write(framed(acknowledgement));
      defer(() => stream.close(0));
    },
    "the response has a message but no trailers": (stream) => {
      stream.respond(headers);
      stream.end(framed(acknowledgement));
    },
    "the response has only headers": (stream) => {
      stream.respond(headers);
      stream.end();
    },
    "the connection drops after the response headers": (stream, cut) => {
      stream.respond(headers);
      defer(cut);
    },
    "the connection drops after the response message": (stream, cut) => {
      stream.respond(headers, { waitForTrailers: true });
      stream.write(framed(acknowledgement));
      defer(cut);
    },
    "the stream is reset (INTERNAL_ERROR)": (stream) => stream.close(2),
    "the stream is refused": (stream) => stream.close(7),
    "the stream is canceled": (stream) => stream.close(8),
    "a proxy responds with HTTP 503": (stream) => {
      stream.respond({ ":status": 503 });
      stream.end("no upstream");
    },
  };
  for (const [label, respond] of Object.entries(badResponses)) {
    test(label, async () => {
      const { url, sends } = await serve(respond);
      // The attempt timeout exceeds the test timeout, so it cannot be the cause of the retry.
      const danube = connect({ brokers: url, attemptTimeoutMs: 600_000, onEvent: () => {} });
      onTestFinished(() => danube.close({ timeoutMs: 0 }));
      const { send } = await danube.createProducer({ topic: "/default/odd" });
      await send("1");
      await send("2");
      expect(sends()).toBe(3);
    });
  }
});

describe("a send survives a restarting proxy that resets streams for 3 s", () => {
  for (const [name, code] of Object.entries({ INTERNAL_ERROR: 2, CANCEL: 8, ENHANCE_YOUR_CALM: 11 })) {
    test(`retries after RST_STREAM with ${name}`, async () => {
      let isRestarting = true;
      const respond = (stream: ServerHttp2Stream) =>
        isRestarting ? stream.close(code) : respondOk(stream, acknowledgement);
      const { url, sends } = await serve(respond, undefined, () => true);
      const danube = connect({ brokers: url, onEvent: () => {} });
      onTestFinished(() => danube.close({ timeoutMs: 0 }));
      const { send } = await danube.createProducer({ topic: "/default/odd" });
      setTimeout(() => (isRestarting = false), 3_000);
      await send("1");
      expect(isRestarting).toBe(false);
      expect(sends()).toBeGreaterThan(1);
    });
  }
});

describe("a broker that recycles its connections every 300 ms", () => {
  const variants: Record<string, (session: ServerHttp2Session) => void> = {
    "completes every send when connections are closed gracefully": (session) => session.close(),
    "completes every send when connections are closed with a two-phase GOAWAY": (session) => {
      session.goaway(0, 2 ** 31 - 1);
      setTimeout(() => session.close(), 50);
    },
  };
  for (const [label, age] of Object.entries(variants)) {
    test(label, async () => {
      let agedSessions = 0;
      const { url } = await serve(
        (stream) => respondOk(stream, acknowledgement),
        (session) => {
          const timer = setTimeout(() => {
            agedSessions++;
            age(session);
          }, 300);
          session.on("close", () => clearTimeout(timer));
        },
      );
      const events: DanubeEvent[] = [];
      const danube = connect({ brokers: url, onEvent: (event) => events.push(event) });
      onTestFinished(() => danube.close({ timeoutMs: 0 }));
      const { send } = await danube.createProducer({ topic: "/default/aging", order: "none" });
      let sent = 0;
      const caller = async () => {
        while (agedSessions < 5 || sent < 100) {
          await send("x");
          sent++;
        }
      };
      await Promise.all(Array.from({ length: 16 }, caller));
      expect(danube.status().counters).toMatchObject({ messagesAcknowledged: sent, messagesFailed: 0 });
    });
  }
});
