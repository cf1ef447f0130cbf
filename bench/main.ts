// npm run bench: how fast the client is, and what it holds on to. Not part of npm test, where
// test/load/memory.test.ts measures memory too, for a shorter time.
//
//   npm run bench                    rates: messages a second, and the client's CPU time for one
//   npm run bench -- rust            the same of the Rust client, beside ours, round by round
//   npm run bench -- consume         messages received and acknowledged a second, beside the Rust client and nats.js; and how
//                                    long one takes from send to the handler
//   npm run bench -- request         request and reply, beside one send and its delivery, and beside nats.js
//   npm run bench -- cold            a fresh process of each runtime, until its first message is acknowledged, beside an
//                                    empty script and nats.js; and the CPU time of the import, beside a single-file bundle
//   npm run bench -- round-trips     sequential calls until the first message is acknowledged, for each kind of producer
//   npm run bench -- memory          whether memory stays flat over 1,000,000 sends, and as many messages received (--messages); ends with 1 if not
//   npm run bench -- idle            what 10,000 idle producers and as many subscriptions hold, and the calls they make;
//                                    producers that have sent let go of what that took within two minutes (--seconds 130
//                                    shows it)
//   npm run bench -- scale           what a send costs among 10,000 topics on 1,000 brokers, in memory, beside one among
//                                    100 on 10; ends with 1 if more than 1.2 as much
//   npm run bench -- telemetry       what OpenTelemetry adds to the CPU time for a message
//
//   --rounds N (5; rust, consume, cold, scale and telemetry: 10)  --seconds N (2; of each row in each round)  --json
//   --transport NAME (in turn: node, socket, and for rates fetch, through the real Envoy where it is installed, and workerd:
//                    a Worker over its own sockets)
//   --server NAME (rates, consume; both, in turn: plain and broker)  --server-threads N (of the plain one; as many as cores)
//   --rows REGEX    only such rows: rates look at "SERVER: ROW", as in "plain: socket: each awaited" and
//                   "broker: h2load, 64 in flight", rust at the names of our rows, cold at "RUNTIME, TRANSPORT"
//   --against FOLDER (rates, consume, cold)  in turns with the library of another checkout, which is built
//   DANUBE_TEST_URL=http://host:6650,…  brokers other than an embedded one, which is no faster than JavaScript is
//
// It also runs as `bun bench/main.ts` and `deno run -A bench/main.ts`; cold starts all runtimes anyway.
//
// The rates are those of one producer, one connection, payloads of 1 KiB and reliable dispatch, with the server in a
// process of its own: the broker, and a plain gRPC server that answers at once (bench/rust, where cargo is). Against the
// plain one the client is the limit, or the cores that it shares with the server:
//
//   default order, kept going   nothing is awaited but ready(); order "partition" has one message in flight
//   3 partitions, kept going    the same with one in flight in each of three partitions
//   each awaited                send after send: how long one takes
//   order none, N in flight     nothing is awaited but ready(), and the order does not matter
//   h2load, N in flight         the yardstick, where it is installed (Debian: nghttp2-client): the same request
//                               by a load generator in C. What the server and this machine can do
//
// Beside them are ratios to h2load with as many in flight, or to sends that are awaited, and to the same row over `node`.
// Above 1 is good for messages a second, and below 1 for the CPU time in brackets. What goes over `fetch` goes through Envoy, which has its
// share of the cores, and is beside the same row over `socket`; and so is what a Worker sends, in workerd itself, in one request.
//
// The Rust client (the danube-client crate; building it needs cargo and protoc) has one message in flight per producer: its 64
// producers share a client and a topic, and are beside our one with order "none" and 64 in flight. With an embedded broker
// that one is the limit of both.
//
// Consumers read reliable topics by a shared subscription, in the plain loop of each client, and are fed by a process of its own. It publishes
// while fewer than 192 messages are on their way, since brokers drop what a consumer is 256 behind. The broker's window
// (dispatch.max_unacked_messages, 10 by default) decides who is the limit. The plain server has one of 1,000, and sends as fast as messages are
// acknowledged. nats.js is beside that row, where nats-server is installed: it reads a stream in memory, with an acknowledgement for each message.
// In the latencies one message is on its way at a time.
//
// A cold start is told as whoever starts the process sees it, and by the process's own clock, which begins later. Node and Bun load
// dist/, Deno src/. One that is not counted comes first, so files and caches are warm.
//
// All rows take turns, in rounds, after one that is not counted, and each number is the median of its rounds. Machines
// are shared and busy, so numbers of different runs say little about each other: ratios between the rows of one run do.

import process from "node:process";
import { parseArgs } from "node:util";
import { cold } from "./cold.ts";
import { consume } from "./consume.ts";
import { idle } from "./idle.ts";
import { memory } from "./memory.ts";
import { rates } from "./rates.ts";
import { requests } from "./request.ts";
import { printRoundTrips } from "./round-trips.ts";
import { besideRust } from "./rust-client.ts";
import { scale } from "./scale.ts";
import { telemetry } from "./telemetry.ts";

const transportNames = ["node", "socket", "fetch", "workerd"] as const;
// From here, and needing no proxy.
const direct = (name: string): name is "node" | "socket" => name === "node" || name === "socket";
const serverNames = ["plain", "broker"] as const;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string" },
    seconds: { type: "string", default: "2" },
    messages: { type: "string", default: "1000000" },
    json: { type: "boolean", default: false },
    transport: { type: "string", multiple: true, default: [...transportNames] },
    server: { type: "string", multiple: true, default: [...serverNames] },
    "server-threads": { type: "string" },
    against: { type: "string" },
    rows: { type: "string", default: "" },
  },
});
const [what = "rates", ...more] = positionals;
const { json, against } = values;
const [seconds, messages] = [Number(values.seconds), Number(values.messages)];
const rounds = Number(values.rounds ?? (what === "rates" ? 5 : 10));
const serverThreads = values["server-threads"] === undefined ? undefined : Number(values["server-threads"]);
const transports = transportNames.filter((name) => values.transport.includes(name));
const servers = serverNames.filter((name) => values.server.includes(name));
const positive = [rounds, seconds, messages, serverThreads ?? 1].every((value) => value > 0);
const known = transports.length === values.transport.length && servers.length === values.server.length;
const rows = pattern(values.rows);

if (more.length > 0 || !positive || !known || !rows) {
  usage();
} else if (what === "rates") {
  await rates({ against, rounds, seconds, json, transports, servers, serverThreads, rows });
} else if (what === "rust") {
  process.exitCode = (await besideRust({ rounds, seconds, json, transports: transports.filter(direct), rows })) ? 0 : 1;
} else if (what === "consume") {
  await consume({ against, rounds, seconds, json, servers, serverThreads, rows });
} else if (what === "request") {
  await requests({ rounds, seconds, json });
} else if (what === "cold") {
  await cold({ against, rounds, json, transports: transports.filter(direct), rows });
} else if (what === "round-trips") {
  await printRoundTrips(json);
} else if (what === "memory") {
  process.exitCode = (await memory(messages, json)) ? 0 : 1;
} else if (what === "idle") {
  await idle(seconds, json);
} else if (what === "scale") {
  process.exitCode = (await scale(rounds, json)) ? 0 : 1;
} else if (what === "telemetry") {
  await telemetry({ rounds, seconds, json });
} else {
  usage();
}

function pattern(text: string): RegExp | undefined {
  try {
    return new RegExp(text);
  } catch {
    return undefined;
  }
}

function usage(): void {
  const options = [
    "rounds N",
    "seconds N",
    "messages N",
    "transport NAME",
    "server NAME",
    "server-threads N",
    "rows REGEX",
    "against FOLDER",
  ];
  const list = options.map((option) => `[--${option}]`).join(" ");
  console.error(
    `npm run bench -- [rates | rust | consume | request | cold | round-trips | memory | idle | scale | telemetry] ${list} [--json]`,
  );
  process.exitCode = 2;
}
