// The public gRPC conformance runner over our transport. Needs Go, which gets the runner; nothing of the runner's is part of
// this project.
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, inject, test } from "vitest";
import { run } from "../../scripts/run.ts";
import { commandOf } from "../../scripts/runtimes.ts";

const module = "connectrpc.com/conformance";
const version = "v1.0.7";

/** All that the runner has for what {@link features} says. Fewer would be a run that looks at less than it should. */
const cases = 236;

/** What there is of gRPC in the calls of Danube. */
const features = {
  versions: ["HTTP_VERSION_2"],
  protocols: ["PROTOCOL_GRPC"],
  codecs: ["CODEC_PROTO"],
  compressions: ["COMPRESSION_IDENTITY"],
  streamTypes: ["STREAM_TYPE_UNARY", "STREAM_TYPE_SERVER_STREAM"],
  supportsH2c: true,
  supportsTls: true,
};

/** Calls as the client makes them, which go over "socket" only, and Connect's, which interceptors and transports of users' own see. */
type Way = "own" | "connect";

/** Ignored by git; test/conformance/client.ts finds its messages in it. */
const folder = ".conformance";
const config = join(folder, "config.yaml");

/** As buf.gen.yaml, without our field tables: they do not implement all of the runner's types. */
const template = {
  version: "v2",
  plugins: [{ local: "protoc-gen-es", out: "gen", opt: ["target=ts", "import_extension=ts", "erasable_syntax=true"] }],
};

/** What a command printed. Throws when it failed. */
async function done(command: string, args: string[], env: Record<string, string> = {}): Promise<string> {
  const { code, output } = await run(command, args, { env });
  if (code !== 0) {
    throw new Error(`${command} ${args.join(" ")} ended with ${code}:\n${output}`);
  }
  return output;
}

/** Where the runner is, which is installed when it is not there. */
async function runner(): Promise<string> {
  const bin = join(
    process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
    "danube-client",
    `conformance-${version}`,
  );
  const path = join(bin, "connectconformance");
  if (!existsSync(path)) {
    await done("go", ["install", `${module}/cmd/connectconformance@${version}`], { GOBIN: bin });
  }
  return path;
}

/** Generates the runner's messages, checks the client that is written with them, and says what is to be run. */
async function prepare(): Promise<void> {
  const told = await done("go", ["mod", "download", "-json", `${module}@${version}`]);
  const { Dir: source } = JSON.parse(told.slice(told.indexOf("{"))) as { Dir: string };
  mkdirSync(folder, { recursive: true });
  await done("buf", ["generate", join(source, "proto"), "--template", JSON.stringify(template), "--output", folder]);
  await done("tsc", ["-p", "test/conformance"]);
  // Which is YAML, too.
  writeFileSync(config, JSON.stringify({ features }));
}

const { runtime = "node", transport = "socket" } = inject("run");
const ways: Way[] = transport === "socket" ? ["own", "connect"] : ["connect"];
let runnerPath: string;

beforeAll(async () => {
  runnerPath = await runner();
  await prepare();
});

test.each(ways)(`passes all ${cases} cases with %s calls`, async (way) => {
  const client = [...commandOf(runtime), "test/conformance/client.ts", transport, way];
  const { code, output } = await run(runnerPath, ["--mode", "client", "--conf", config, "--", ...client], {
    timeoutMs: 180_000,
  });
  expect(code, output).toBe(0);
  expect(output).toContain(`Total cases: ${cases}\n${cases} passed, 0 failed`);
});
