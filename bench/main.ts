// npm run bench: measures the speed and memory use of the client. Not part of npm test, which runs a shorter memory
// check in test/stress/load/memory.test.ts.
//
//   npm run bench                 rates: messages per second, and client CPU time per message
//   npm run bench -- rust         send rates compared with the Rust client, round by round
//   npm run bench -- consume      messages received and acknowledged per second, compared with the Rust client and
//                                 nats.js; also `run`, a round trip of 20 ms, and the latency from send to the handler;
//                                 the rows at 20 ms need brokers on 127.0.0.1 with five-digit ports
//   npm run bench -- request      request/reply, compared with a single send and its delivery, and with nats.js
//   npm run bench -- wan          send rates on links of 1, 8 and 100 Mbit/s with messages of 1, 32 and 512 KiB, compared
//                                 with h2load; then imports with each order, compared with --against;
//                                 exits with 1 if a ratio is below 0.9 (except for sorted imports), or after a retry
//                                 or a warning
//   npm run bench -- cold         time from process start to the first acknowledged message in each runtime, compared
//                                 with an empty script and nats.js; also the CPU time of the import, compared with a
//                                 single-file bundle
//   npm run bench -- round-trips  sequential and total calls until the first message to an existing topic is
//                                 acknowledged, for each kind of producer
//   npm run bench -- first-message
//                                 time from a new client to the first acknowledged message of a new topic, compared
//                                 with the Rust client; --rows matches names like "reliable, 8 partitions"
//   npm run bench -- memory       checks that memory stays flat over 1,000,000 sent and received messages
//                                 (--messages), also with short-lived producers and subscriptions; exits with 1 if
//                                 it grows; --rows matches "sent", "received", "producers" and "subscriptions"
//   npm run bench -- idle         memory and calls of 10,000 idle producers and 10,000 idle subscriptions; producers
//                                 release the memory used for sending within two minutes (use --seconds 130)
//   npm run bench -- scale        cost of a send with 10,000 topics on 1,000 in-memory brokers, compared with 100
//                                 topics on 10 brokers; exits with 1 if the ratio exceeds 1.2
//   npm run bench -- telemetry    CPU overhead of OpenTelemetry per message, by sampling ratio
//   npm run bench -- features     CPU time per message of schemas, an interceptor, telemetry, requests and the README's
//                                 example, at 1 and 50 kB, compared with raw bytes, hand-written code, nats.js, the
//                                 Rust client and `deduplicate: false`; each row has its own process; "consume" drains
//                                 a backlog, whereas "live" is fed while it reads; --rows matches names like
//                                 "send, 1 kB: Zod"
//   npm run bench -- paths        CPU time of stripping, transforms, validation, Avro times, a CSV import and a replay of
//                                 dead letters, at the usual size and at ten times that; a growth above 10 is faster than
//                                 the input's; the CLI runs in the benchmark's process, so its start is not included
//   npm run bench -- growth       elapsed time, CPU time and memory of a backlog, key-shared consumers, replicas, partitions,
//                                 `deployTopic`, dead letters and large messages, at the usual size and at ten times that;
//                                 a run includes connecting and closing; the memory is the peak of the live heap and buffers
//                                 in one further run; on Linux, DANUBE_TEST_PID adds the CPU time of that broker process
//
//   --rounds N          number of rounds (default: 5 for rates, 3 for wan and growth, otherwise 10)
//   --seconds N         duration of each row in each round (default: 10 for wan, 0.5 for features, otherwise 2)
//   --rtt N             round-trip time for wan, in milliseconds (default: 150)
//   --json              print JSON
//   --transport NAME    node or socket; for rates also fetch (through Envoy, if installed) or workerd (a Worker with
//                       its own sockets) (default: all; for wan, socket)
//   --server NAME       plain or broker, for rates and consume (default: both)
//   --server-threads N  threads of the plain server (default: one per core)
//   --rows REGEX        run only matching rows. rates matches "SERVER: ROW", such as "plain: socket: each awaited" or
//                       "broker: h2load, 64 in flight"; rust matches the names of our rows; cold matches
//                       "RUNTIME, TRANSPORT"; wan matches cells, such as "8 Mbit/s, 32 KiB" or
//                       "import: key, sorted, 8 partitions, 20 ms, 100 B"
//   --against FOLDER    alternate with the library of another built checkout, for rates, consume, features, paths, growth and cold;
//                       the imports of wan accept several folders, separated by commas
//
// Set DANUBE_TEST_URL=http://host:6650,… to use external brokers. The embedded broker is limited by JavaScript speed.
//
// The Rust programs use the client that bench/rust/Cargo.toml names. To compare with another version, set
// DANUBE_BENCH_PROGRAMS to a folder with your own builds of them.
//
// The benchmark also runs as `bun bench/main.ts` and `deno run -A bench/main.ts`. cold always starts all runtimes.
//
// Rates use one producer, one connection, 1 KiB payloads and reliable dispatch. Each server runs in a separate process:
// the broker, and a plain gRPC server that responds immediately (bench/rust, requires cargo). With the plain server,
// the bottleneck is the client, or the cores that it shares with the server. Producers keep the default `deduplicate`,
// and the baselines and the Rust client send the same ID attribute. The rows are:
//
//   default order, kept going   only ready() is awaited; order "partition" keeps one message in flight
//   3 partitions, kept going    only ready() is awaited, with one message in flight in each of three partitions
//   each awaited                every send is awaited, which shows the latency of a send
//   order none, N in flight     only ready() is awaited, and messages are unordered
//   h2load, N in flight         the baseline, if installed (Debian: nghttp2-client): a load generator in C sends the
//                               same request, which shows the capacity of the server and the machine
//   connect-node, N in flight   generated stubs send the same message in N loops, without lookups, retries or
//   grpc-js, N in flight        timeouts
//
// Each row shows its ratio to h2load (or else to awaited sends) and the stubs with the same number in flight, and to the
// same row over `node`. Higher is better for messages per second, and lower is better for the CPU time in parentheses.
// `fetch` rows go through Envoy, which competes for the cores. `workerd` rows run inside workerd, in one request.
// `interceptor` rows have one interceptor that only calls `next`. All three are also compared with `socket`.
//
// The Rust client (the danube-client crate; requires cargo and protoc) keeps one message in flight per producer. Its 64
// producers share a client and a topic, and are compared with one of ours with order "none" and 64 in flight. The
// embedded broker, if used, is the bottleneck for both.
//
// Consumers drain the backlog of a reliable topic through a shared subscription, using the basic loop of each client.
// It is written concurrently, so a real broker needs TOKIO_WORKER_THREADS=1.
// The broker's window is 10, and this client sets it to 127 with its `window` option. The plain server has a
// window of 1,000 and sends as fast as messages are acknowledged. If nats-server is installed, that row is compared
// with nats.js, which reads an in-memory stream and acknowledges each message. Latency is measured with one message in
// flight. With --against, each checkout consumes the messages of its own producer.
//
// Cold start time is reported as measured by the parent process ("seen") and by the process itself ("own"), whose clock
// starts later. Each program runs in a temporary project, installed as docs/install.md describes, so cold needs the npm
// registry. Node and Bun use the tarball, and Deno links dist/deno, which is the package for JSR. Two more rows show Deno
// with the linked sources and with the tarball. nats.js comes from npm on all runtimes. An uncounted first run warms the
// files, and the caches that a runtime has by default. The "empty cache" rows start without those caches every time,
// as in a new container. Node has none by default, so its two kinds of row differ only by noise.
//
// Rows alternate in rounds, after an uncounted warm-up round, and a rate is the median of its rounds. A CPU time per
// message is their mean. On shared machines, numbers from different runs are not comparable, so compare the rows within one run.

import process from "node:process";
import { parseArgs } from "node:util";
import { benchColdStart } from "./cold.ts";
import { benchConsume } from "./consume.ts";
import { benchFeatures } from "./features/features.ts";
import { benchFirstMessage } from "./first-message.ts";
import { benchGrowth } from "./growth/growth.ts";
import { benchIdle } from "./idle.ts";
import { benchMemory } from "./memory.ts";
import { benchPaths } from "./paths/paths.ts";
import { benchRates } from "./rates.ts";
import { benchRequests } from "./request.ts";
import { printRoundTrips } from "./round-trips.ts";
import { compareWithRust } from "./rust-client.ts";
import { benchScale } from "./scale.ts";
import { benchTelemetry } from "./telemetry.ts";
import { benchWan } from "./wan.ts";

const transportNames = ["node", "socket", "fetch", "workerd"] as const;
// Transports that run in this process and need no proxy.
const isDirect = (name: string): name is "node" | "socket" => name === "node" || name === "socket";
const serverNames = ["plain", "broker"] as const;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string" },
    seconds: { type: "string" },
    rtt: { type: "string", default: "150" },
    messages: { type: "string", default: "1000000" },
    json: { type: "boolean", default: false },
    transport: { type: "string", multiple: true, default: [...transportNames] },
    server: { type: "string", multiple: true, default: [...serverNames] },
    "server-threads": { type: "string" },
    against: { type: "string" },
    rows: { type: "string", default: "" },
  },
});
const [benchmark = "rates", ...extraArgs] = positionals;
const { json, against } = values;
const [rttMs, messages] = [Number(values.rtt), Number(values.messages)];
const seconds = Number(values.seconds ?? (benchmark === "wan" ? 10 : benchmark === "features" ? 0.5 : 2));
const rounds = Number(values.rounds ?? (benchmark === "rates" ? 5 : ["wan", "growth"].includes(benchmark) ? 3 : 10));
const serverThreads = values["server-threads"] === undefined ? undefined : Number(values["server-threads"]);
const transports = transportNames.filter((name) => values.transport.includes(name));
const servers = serverNames.filter((name) => values.server.includes(name));
const areNumbersValid = [rounds, seconds, rttMs, messages, serverThreads ?? 1].every((value) => value > 0);
const areNamesValid = transports.length === values.transport.length && servers.length === values.server.length;
const rows = parsePattern(values.rows);

if (extraArgs.length > 0 || !areNumbersValid || !areNamesValid || !rows) {
  printUsage();
} else if (benchmark === "rates") {
  await benchRates({ against, rounds, seconds, json, transports, servers, serverThreads, rows });
} else if (benchmark === "rust") {
  process.exitCode = (await compareWithRust({ rounds, seconds, json, transports: transports.filter(isDirect), rows }))
    ? 0
    : 1;
} else if (benchmark === "consume") {
  await benchConsume({ against, rounds, seconds, json, servers, serverThreads, rows });
} else if (benchmark === "request") {
  await benchRequests({ rounds, seconds, json });
} else if (benchmark === "wan") {
  const transport = transports.includes("socket") ? "socket" : "node";
  process.exitCode = (await benchWan({ against, rounds, seconds, json, rttMs, transport, rows })) ? 0 : 1;
} else if (benchmark === "cold") {
  await benchColdStart({ against, rounds, json, transports: transports.filter(isDirect), rows });
} else if (benchmark === "round-trips") {
  await printRoundTrips(json);
} else if (benchmark === "first-message") {
  process.exitCode = (await benchFirstMessage({ rounds, json, rows })) ? 0 : 1;
} else if (benchmark === "memory") {
  process.exitCode = (await benchMemory(messages, rows, json)) ? 0 : 1;
} else if (benchmark === "idle") {
  await benchIdle(seconds, json);
} else if (benchmark === "scale") {
  process.exitCode = (await benchScale(rounds, json)) ? 0 : 1;
} else if (benchmark === "features") {
  await benchFeatures({ against, rounds, seconds, json, rows });
} else if (benchmark === "paths") {
  await benchPaths({ against, rounds, json, rows });
} else if (benchmark === "growth") {
  await benchGrowth({ against, rounds, json, rows });
} else if (benchmark === "telemetry") {
  await benchTelemetry({ rounds, seconds, json });
} else {
  printUsage();
}

function parsePattern(text: string): RegExp | undefined {
  try {
    return new RegExp(text);
  } catch {
    return undefined;
  }
}

function printUsage(): void {
  const options = [
    "rounds N",
    "seconds N",
    "rtt N",
    "messages N",
    "transport NAME",
    "server NAME",
    "server-threads N",
    "rows REGEX",
    "against FOLDER",
  ];
  const list = options.map((option) => `[--${option}]`).join(" ");
  console.error(
    `usage: npm run bench -- [rates | rust | consume | request | wan | cold | round-trips | first-message | memory | idle | scale | telemetry | features | paths | growth] ${list} [--json]`,
  );
  process.exitCode = 2;
}
