// The client under test for the gRPC conformance runner (the `conformance` suite). It reads calls from stdin and writes
// their results to stdout. Arguments: the transport, then "connect" to call through Connect or "own" to use the native
// call path. As in the Danube client, all calls to a server run concurrently on one connection.
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  type ClientCompatRequest,
  ClientCompatRequestSchema,
  ClientCompatResponseSchema,
  ClientErrorResultSchema,
} from "../../../.conformance/gen/connectrpc/conformance/v1/client_compat_pb.ts";
import { joinCauseMessages } from "../../../src/transport/error-causes.ts";
import { byConnect } from "./connect-calls.ts";
import { createNativeCalls } from "./native-calls.ts";

const [, , transport = "", clientKind] = process.argv;
const { call, close } = clientKind === "own" ? createNativeCalls() : byConnect(transport);

async function handleRequest(request: ClientCompatRequest): Promise<void> {
  const response = create(ClientCompatResponseSchema, { testName: request.testName });
  try {
    response.result = { case: "response", value: await call(request) };
  } catch (reason) {
    response.result = { case: "error", value: create(ClientErrorResultSchema, { message: joinCauseMessages(reason) }) };
  }
  const bytes = toBinary(ClientCompatResponseSchema, response);
  const size = Buffer.alloc(4);
  size.writeUInt32BE(bytes.length);
  process.stdout.write(Buffer.concat([size, bytes]));
}

/** Reads the runner's messages, each of which has a four-byte length prefix. */
async function* requests(): AsyncGenerator<ClientCompatRequest> {
  let held = Buffer.alloc(0);
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    held = Buffer.concat([held, chunk]);
    while (held.length >= 4 && held.length >= 4 + held.readUInt32BE()) {
      const end = 4 + held.readUInt32BE();
      yield fromBinary(ClientCompatRequestSchema, held.subarray(4, end));
      held = held.subarray(end);
    }
  }
}

const inFlight: Promise<void>[] = [];
for await (const request of requests()) {
  inFlight.push(handleRequest(request));
}
await Promise.all(inFlight);
close();
