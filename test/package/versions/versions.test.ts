// Tests the installed package on the oldest and newest version of each runtime, and on versions that need workarounds.

import { once } from "node:events";
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, posix } from "node:path";
import process from "node:process";
import { afterAll, beforeAll, describe, expect, inject, test } from "vitest";
import { readJsrManifest } from "../../../scripts/checks/manifests.ts";
import { type RunResult, run } from "../../../scripts/run.ts";
import { executableOf } from "../../../scripts/runtimes.ts";
import { avro } from "../../../src/entries/avro.ts";
import { type BrokerOptions, startBroker } from "../../../src/entries/testing.ts";
import { connectProxy } from "../../support/connect-proxy.ts";
import { blocksOf, docsBroker } from "../../support/doc-blocks.ts";
import { freePort, startProgram } from "../../support/external-programs.ts";
import { pem } from "../../support/pem.ts";
import { installRuntime } from "./install.ts";
import { createClone, createDenoProject, createNpmProject, isBefore } from "./project.ts";

const { runtime = "node", releases } = inject("run");
const { devDependencies } = JSON.parse(readFileSync("package.json", "utf8"));
const current: string = runtime === "node" ? process.versions.node : devDependencies[runtime];
const older = { deno: ["2.1.4", "2.7.14"], bun: ["1.4.0"], node: ["26.0.0"] }[runtime];

const cli = "node_modules/@danube-messaging/client/dist/src/cli/main.js";
const ca = pem("ca.pem");
const serverTls = { cert: pem("server.pem"), key: pem("server.key") };
const clientTls = { ca, cert: pem("client.pem"), key: pem("client.key") };
// Deno downloads the package's dependencies, possibly through a company's TLS proxy.
const env = { DENO_TLS_CA_STORE: "system,mozilla", DENO_NO_UPDATE_CHECK: "1" };

const folder = mkdtempSync(join(tmpdir(), "danube-versions-"));
let npmProject: string;

beforeAll(async () => {
  npmProject = await createNpmProject(folder);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("docs/compatibility.md lists the tested runtime versions", () => {
  const listed = [...older, runtime === "node" ? "the latest 26" : current];
  expect(readFileSync("docs/compatibility.md", "utf8")).toContain(`| ${listed.join(", ")} |`);
});

describe.each(releases === "older" ? older : [current])(`${runtime} %s`, (version) => {
  let executable: string;
  let project: string;
  const isOldestOrNewest = version === older[0] || version === current;

  beforeAll(async () => {
    executable = version === current ? executableOf(runtime) : await installRuntime(runtime, version);
    project = runtime === "deno" ? createDenoProject(folder, npmProject, version) : npmProject;
    if (runtime === "deno") {
      await succeeds(exec(["cache", ...globSync("*.mjs", { cwd: project })]));
    }
  });

  function exec(args: string[], cwd = project, timeoutMs = 120_000): Promise<RunResult> {
    return run(executable, args, { cwd, env, timeoutMs });
  }

  /** Runs a program with the options of `connect`. The time limit is below that of the client's longest timers. */
  function start(file: string, options: object = {}, permissions = ["--allow-net"], cwd = project): Promise<RunResult> {
    const flags = runtime === "deno" ? ["run", "--no-prompt", ...permissions] : [];
    return exec([...flags, file, JSON.stringify(options)], cwd, 40_000);
  }

  async function succeeds(running: Promise<RunResult>): Promise<string> {
    const { code, output } = await running;
    expect(code, output).toBe(0);
    return output;
  }

  test.concurrent("the README's consumer example receives the publisher example's messages", async () => {
    await using broker = await startBroker();
    const [publisher = "", consumer = ""] = blocksOf("README.md").map(({ code }) =>
      code.replace(docsBroker, broker.urls.join()),
    );
    writeFileSync(join(project, "publish.mjs"), publisher);
    writeFileSync(
      join(project, "consume.mjs"),
      `${consumer.replace(/console\.log.*/, "$& billing.stop();")}await danube.close();`,
    );
    expect(await succeeds(start("publish.mjs"))).toMatch(/stored in partition [0-2]/);
    expect(await succeeds(start("consume.mjs"))).toMatch(/id: .o-1.,\s+total: .*12/s);
  });

  test.concurrent.each<[string, BrokerOptions, object]>([
    ["without TLS", {}, {}],
    ["over TLS", { tls: serverTls }, { tls: { ca } }],
    ["over TLS with a server name", { tls: serverTls }, { tls: { ca, serverName: "broker.test" } }],
    ["over mTLS", { tls: { ...serverTls, ca } }, { tls: clientTls }],
  ])("publishes and consumes 1 MB messages %s", async (_, brokerOptions, options) => {
    await using broker = await startBroker(brokerOptions);
    await succeeds(start("round-trip.mjs", { brokers: broker.urls, ...options }));
  });

  if (runtime === "bun" && !isBefore(version, "1.5.0")) {
    test.concurrent('transport: "fetch" publishes and consumes directly over TLS', async () => {
      await using broker = await startBroker({ tls: serverTls });
      const args = ["round-trip.mjs", JSON.stringify({ brokers: broker.urls, transport: "fetch" })];
      const trust = { NODE_EXTRA_CA_CERTS: join(process.cwd(), "test/support/certs/ca.pem") };
      await succeeds(run(executable, args, { cwd: project, env: trust, timeoutMs: 40_000 }));
      expect(broker.calls("SendMessage")).toBe(24);
    });
  }

  if (runtime === "node") {
    test.concurrent("the CLI preserves the precision of 64-bit integers", async () => {
      await using broker = await startBroker();
      const id = 1_234_567_890_123_456_789n;
      const record = { type: "record", name: "Id", fields: [{ name: "producerId", type: "long" }] };
      const { definition = "", decode } = avro("ids", { schema: record, encoding: "datum" });
      writeFileSync(join(project, "id.avsc"), definition);
      writeFileSync(join(project, "ids.jsonl"), `{"producerId":${id}}`);
      writeFileSync(join(project, "ids.csv"), `producerId\n${id}`);
      const topic = "/default/ids";
      await broker.createTopic(topic);
      const schema = ["--schema", "avro:ids", "--schema-file", "id.avsc", "--avro-encoding", "datum"];
      const produce = [cli, "produce", topic, "-b", broker.urls.join(), ...schema];
      await succeeds(exec([...produce, "ids.jsonl", "--key-from", "json:producerId"]));
      await succeeds(exec([...produce, "ids.csv", "--header", "--key-from", "csv:producerId"]));
      const expected = { key: String(id), value: { producerId: id } };
      expect(broker.messages(topic).map(({ key, payload }) => ({ key, value: decode?.(payload) }))).toMatchObject([
        expected,
        expected,
      ]);
    });
  }

  test.concurrent("publishes and consumes over TLS through an HTTP proxy", async () => {
    await using broker = await startBroker({ tls: serverTls });
    const proxy = await connectProxy(() => Number(new URL(String(broker.urls[0])).port));
    const options = { brokers: broker.urls, tls: { ca }, proxy: `http://127.0.0.1:${proxy.port}` };
    await succeeds(start("round-trip.mjs", options).finally(proxy.close));
    expect(proxy.requests).not.toEqual([]);
  });

  test.concurrent("reconnects a producer and a consumer after a broker restart", async () => {
    await using broker = await startBroker({ tls: serverTls });
    await Promise.all(["/default/in", "/default/out"].map((topic) => broker.createTopic(topic)));
    const published = () => broker.messages("/default/out").map(({ text }) => text);
    const running = start("reconnect.mjs", { brokers: broker.urls, tls: { ca } });
    await expect.poll(published).toEqual(["before"]);
    await broker.restart(0);
    await broker.publish("/default/in", "after");
    await succeeds(running);
    // The restart may have cut off the acknowledgement of the first message.
    expect([...new Set(published())]).toEqual(["before", "after"]);
  });

  test.concurrent("an idle, unclosed client does not prevent the process from exiting", async () => {
    await using broker = await startBroker({ tls: serverTls });
    expect(await succeeds(start("never-closes.mjs", { brokers: broker.urls, tls: { ca } }))).toContain("sent");
  });

  test.concurrent.each([
    ["an unknown CA", { ca: pem("other-ca.pem") }],
    ["a wrong server name", { ca, serverName: "other.test" }],
  ])("rejects a certificate with %s", async (_, tls) => {
    await using broker = await startBroker({ tls: serverTls });
    expect(await succeeds(start("never-closes.mjs", { brokers: broker.urls, tls }))).toMatch(/^PROTOCOL: .*TLS/m);
  });

  test.concurrent("serves gRPC-Web from the embedded broker", async () => {
    await succeeds(start("web-gateway.mjs"));
  });

  const lacksHttp2 = runtime === "deno" && isBefore(version, "2.7.14");

  test.concurrent.each(lacksHttp2 ? ["socket"] : ["socket", "node"])(
    "exits after a stalled TLS handshake with the %s transport",
    async (transport) => {
      await using silent = createServer((socket) => socket.on("error", () => {}).resume()).listen(0, "127.0.0.1");
      await once(silent, "listening");
      const brokers = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`;
      const output = await succeeds(start("never-closes.mjs", { brokers, transport, createTimeoutMs: 1_000 }));
      expect(output).toMatch(/^TIMEOUT: /m);
    },
  );

  test.concurrent(`${lacksHttp2 ? "rejects" : "publishes with"} the node transport`, async () => {
    await using broker = await startBroker();
    const output = await succeeds(start("never-closes.mjs", { brokers: broker.urls, transport: "node" }));
    expect(output).toMatch(lacksHttp2 ? /^TypeError: .*requires Deno 2\.7\.14/m : /^sent/m);
  });

  if (runtime !== "node" && (isOldestOrNewest || process.env["ALL_CELLS"])) {
    test.concurrent("runs the quickstart from a git clone with no other runtime on the PATH", async () => {
      const bin = mkdtempSync(join(folder, "bin-"));
      symlinkSync(executable, join(bin, runtime));
      symlinkSync("/bin/sh", join(bin, "sh"));
      const minimalEnv = { ...env, PATH: bin };
      const commands = readFileSync("docs/install.md", "utf8").match(/^.* quickstart$/gm);
      const command = String(commands?.find((line) => line.startsWith(runtime)));
      const running = run("sh", ["-c", command], { cwd: createClone(bin), env: minimalEnv });
      expect(await succeeds(running)).toContain("every line arrived, once and in order");
    });
  }

  if (runtime === "deno") {
    test.concurrent("the Deno.serve example publishes the request body", async () => {
      await using broker = await startBroker();
      const port = await freePort();
      cpSync("examples/deno/function.ts", join(project, "function.ts"));
      const settings = Object.entries({ ...env, PORT: port, DANUBE_URL: broker.urls[0] }).map((pair) => pair.join("="));
      const command = [executable, "run", "--allow-net", "--allow-env=DANUBE_URL,PORT", "function.ts"];
      const server = await startProgram("env", ["-C", project, ...settings, ...command], port);
      try {
        const response = await fetch(`http://127.0.0.1:${port}`, { method: "POST", body: "drei ✓" });
        expect([response.status, await response.json()]).toEqual([201, { sequence: 1 }]);
        expect(broker.messages("/default/clicks")).toMatchObject([{ text: "drei ✓" }]);
      } finally {
        await server.end();
      }
    });

    test.concurrent("publishes and consumes with the package from npm", async () => {
      await using broker = await startBroker({ tls: serverTls });
      await succeeds(start("round-trip.mjs", { brokers: broker.urls, tls: { ca } }, ["--allow-net"], npmProject));
    });

    test.concurrent.each([
      ["an IP address", "127.0.0.1", "127.0.0.1", undefined],
      ["the host name of a seed", "localhost", "localhost", "127.0.0.1"],
      ["the host name of an advertised owner", "127.0.0.1", "localhost", "127.0.0.1"],
    ])("reports a missing permission for %s", async (_, seed, missing, allowed) => {
      await using broker = await startBroker({ brokers: 2, advertisedHost: missing });
      await broker.createTopic("/default/orders");
      await broker.moveTopic("/default/orders", 1);
      const brokers = String(broker.urls[0]).replace("127.0.0.1", seed);
      const output = await succeeds(start("never-closes.mjs", { brokers }, allowed ? [`--allow-net=${allowed}`] : []));
      expect(output).toMatch(new RegExp(`^PERMISSION_DENIED: .*"${missing}:\\d+".*--allow-net`, "m"));
    });

    test.concurrent("requires network permission only for the broker's host and port", async () => {
      await using broker = await startBroker({ advertisedHost: "localhost" });
      const host = `localhost:${new URL(String(broker.urls[0])).port}`;
      expect(await succeeds(start("never-closes.mjs", { brokers: host }, [`--allow-net=${host}`]))).toContain("sent");
    });

    test.concurrent("the examples in docs/testing.md pass with Deno's test sanitizers enabled", async () => {
      const files = writeDocsTests(project);
      const output = await succeeds(exec(["test", "--no-check", "--allow-net", "--trace-leaks", ...files]));
      expect(output).toContain(`${files.length} passed | 0 failed`);
    });
  }

  if (runtime === "deno" && isOldestOrNewest) {
    // Deno reads the declarations of a linked package, with its own TypeScript and Node types and the user's options.
    test('every entry point and the examples in the docs pass "deno check"', { timeout: 600_000 }, async () => {
      const { name, exports } = readJsrManifest();
      const entryPoints = Object.keys(exports).map((path) => posix.join(name, path));
      const webApiExamples = version === current ? [writeWebApiExample(project)] : [];
      const examples = [...writeDocsTests(project), ...webApiExamples].map((file) => `./${file}`);
      const imports = [...entryPoints, ...examples].map((specifier) => `import "${specifier}";`);
      writeFileSync(join(project, "everything.ts"), imports.join("\n"));
      // Old versions need many seconds of CPU time, and share the cores with a dozen other programs.
      await succeeds(exec(["check", "everything.ts"], project, 590_000));
    });

    test("the documented task runs the CLI, with the admin API and the optional Avro package", async () => {
      await using broker = await startBroker();
      // The task must find this version of Deno.
      const PATH = [dirname(executable), process.env["PATH"]].join(delimiter);
      const taskEnv = { ...env, PATH, DANUBE_URL: broker.urls.join() };
      const danube = (command: string) =>
        succeeds(run(executable, ["task", "danube-js", ...command.split(" ")], { cwd: project, env: taskEnv }));
      const schema = { type: "record", name: "Order", fields: [{ name: "id", type: "int" }] };
      writeFileSync(join(project, "order.avsc"), JSON.stringify(schema));
      writeFileSync(join(project, "orders.jsonl"), '{"id":7}');
      await broker.createTopic("/default/orders");

      await danube("subscriptions create /default/orders billing");
      await danube("produce /default/orders orders.jsonl --schema avro:orders --schema-file order.avsc");
      expect(await danube("consume /default/orders -s billing --schema topic --count 1")).toContain('{"id":7}');
    });
  }

  if (runtime === "bun") {
    test.concurrent("suggests --target=bun if a bundle was built without that flag", async () => {
      await using broker = await startBroker();
      const publisher = blocksOf("README.md")[0]?.code.replace(docsBroker, broker.urls.join());
      writeFileSync(join(project, "to-bundle.mjs"), String(publisher));
      await succeeds(exec(["build", "to-bundle.mjs", "--outfile=bundle.mjs"]));
      expect(await start("bundle.mjs")).toMatchObject({
        code: 1,
        output: expect.stringMatching(/DanubeError.*--target=bun/),
      });
    });
  }
});

/** Writes the example that passes a payload to web APIs to `project`. Returns its file name. */
function writeWebApiExample(project: string): string {
  const block = blocksOf("docs/consuming.md").find(({ code }) => code.includes("new Response(payload)"));
  const imports = 'import { connect } from "@danube-messaging/client";\nconst danube = connect("localhost");';
  expect(block).toBeDefined();
  writeFileSync(join(project, "web-api.ts"), `${imports}\n${block?.code}`);
  return "web-api.ts";
}

/** Writes the examples of docs/testing.md to `project` as Deno tests. Returns their file names. */
function writeDocsTests(project: string): string[] {
  const blocks = blocksOf("docs/testing.md").filter(({ code }) => code.includes("client/testing"));
  return blocks.map(({ name, code }, i) => {
    const file = `docs_${i}_test.ts`;
    writeFileSync(join(project, file), asDenoTest(name, code));
    return file;
  });
}

/** Wraps a code block from the docs in a Deno test. The block's own `test` call runs inline. */
function asDenoTest(name: string, code: string): string {
  const imports = code.match(/^import .*/gm)?.filter((line) => !line.includes("node:test")) ?? [];
  const body = code.replace(/^import .*/gm, "").replace(/^test\(/m, "await ((_, run) => run())(");
  const options = JSON.stringify({ name, sanitizeOps: true, sanitizeResources: true });
  return `${imports.join("\n")}\nDeno.test(${options}, async () => {${body}});`;
}
