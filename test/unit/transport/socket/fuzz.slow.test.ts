import { createClient } from "@connectrpc/connect";
import { expect, test } from "vitest";
import { ConsumerService, ProducerService } from "../../../../gen/danube/danube_api_pb.ts";
import { CallFailure } from "../../../../src/transport/call-failure.ts";
import type { Dial } from "../../../../src/transport/dial/byte-stream.ts";
import { socketConnect } from "../../../../src/transport/socket/intercepted.ts";
import { socketTransport } from "../../../../src/transport/socket/transport.ts";
import { join } from "../../../support/http2-frames.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { anyRpc, unaryBytes } from "../../../support/unary-bytes.ts";
import { conversation, cut, mutated } from "../http2/conversation.ts";
import { fakePeer, turn } from "./fake-peer.ts";

// Like ../http2/fuzz.slow.test.ts, but through the whole transport, checking the results that callers see.
const rounds = Number(process.env["SOCKET_FUZZ"] ?? 1_000);
const firstSeed = Number(process.env["SOCKET_FUZZ_SEED"] ?? 0);

/** Starts calls on either the native transport or the Connect transport. */
function calls(random: Random, dial: Dial): { calls: Promise<unknown>[]; close(): void } {
  const header = new Headers();
  const request = new Uint8Array(5);
  if (random.below(2) === 0) {
    const transport = socketTransport(dial)("http://broker:1", {});
    const short = () => unaryBytes(transport, { rpc: anyRpc, request, header, timeoutMs: 60_000 });
    return { calls: Array.from({ length: 4 }, short), close: transport.close };
  }
  const transport = socketConnect(dial)("http://broker:1", {});
  const unary = () => createClient(ProducerService, transport).sendMessage({});
  const streaming = async () => {
    for await (const _ of createClient(ConsumerService, transport).receiveMessages({})) {
      if (random.below(10) === 0) {
        return;
      }
    }
  };
  return { calls: Array.from({ length: 4 }, () => random.pick([unary, streaming])()), close: transport.close };
}

/** Returns the outcome of each call: "answered" or the kind of its failure. */
async function run(seed: number): Promise<string[]> {
  const random = seeded(seed);
  const { dial, lines } = fakePeer();
  const inFlight = calls(random, dial);
  const outcomes = inFlight.calls.map((call) =>
    call.then(
      () => "answered",
      (reason: unknown) => {
        expect(reason).toBeInstanceOf(CallFailure);
        return (reason as CallFailure).kind;
      },
    ),
  );
  let settled = false;
  const all = Promise.all(outcomes).finally(() => {
    settled = true;
  });
  await turn();
  // Refused calls are retried, on this connection or a new one, and receive random input again.
  for (let i = 0; i < 20 && !settled; i++) {
    const line = lines[i];
    line?.open(false);
    const frames = conversation(random, 4);
    for (const chunk of cut(random, join(...(random.below(10) === 0 ? frames : mutated(random, frames))))) {
      line?.send(chunk);
    }
    await turn();
    line?.close();
    await turn();
  }
  expect(settled, "a call hangs").toBe(true);
  inFlight.close();
  return all;
}

test(`settles every call for ${rounds} fuzzed inputs`, {
  timeout: 60_000 + rounds * 50,
}, async () => {
  const kinds: Record<string, number> = {};
  for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
    for (const kind of await run(seed).catch((reason) =>
      Promise.reject(new Error(`seed ${seed}`, { cause: reason })),
    )) {
      kinds[kind] = (kinds[kind] ?? 0) + 1;
    }
  }
  expect(Object.keys(kinds).sort()).toEqual(expect.arrayContaining(["answered", "garbled", "lost", "reset", "status"]));
});
