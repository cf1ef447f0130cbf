import { Buffer } from "node:buffer";
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { Client, credentials } from "@grpc/grpc-js";
import { ProducerService, type StreamMessage } from "../gen/danube/danube_api_pb.ts";
import { prepareMessage } from "./plain-message.ts";
import { measure, type Row } from "./row.ts";
import type { ServerName } from "./servers.ts";
import { sendInLoops } from "./workloads.ts";

type Stub = (message: StreamMessage) => Promise<unknown>;

/**
 * The baselines that an application could use instead of this client. Both encode each message with the code that
 * protobuf-es generates, and keep one connection for all rounds.
 */
export function stubRows(server: ServerName, brokers: string[]): Row[] {
  return Object.entries({ "connect-node": connectStub, "grpc-js": grpcJsStub }).flatMap(([name, createStub]) =>
    [1, 64, 256].map((inFlight): Row => {
      let send: (() => Promise<unknown>) | undefined;
      return {
        server,
        name: `${name}, ${inFlight} in flight`,
        inFlight,
        async run(seconds) {
          if (!send) {
            const { ownerUrl, message } = await prepareMessage({ brokers });
            const stub = createStub(ownerUrl);
            send = () => stub(message);
          }
          return measure(sendInLoops(send, inFlight), seconds);
        },
      };
    }),
  );
}

function connectStub(baseUrl: string): Stub {
  return createClient(ProducerService, createGrpcTransport({ baseUrl })).sendMessage;
}

function grpcJsStub(url: string): Stub {
  const { host, protocol } = new URL(url);
  const channelCredentials = protocol === "https:" ? credentials.createSsl() : credentials.createInsecure();
  // Like the other rows, connect directly and share the connection with nobody.
  const client = new Client(host, channelCredentials, {
    "grpc.enable_http_proxy": 0,
    "grpc.use_local_subchannel_pool": 1,
  });
  const { name, input, output } = ProducerService.method.sendMessage;
  const path = `/${ProducerService.typeName}/${name}`;
  const serialize = (message: StreamMessage) => Buffer.from(toBinary(input, message));
  const deserialize = (bytes: Buffer) => fromBinary(output, bytes);
  return (message) =>
    new Promise((resolve, reject) => {
      client.makeUnaryRequest(path, serialize, deserialize, message, (error, response) =>
        error ? reject(error) : resolve(response),
      );
    });
}
