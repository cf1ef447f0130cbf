// Runs Connect's gRPC conformance cases against the transport. Requires Go, which downloads the runner; the runner is
// not part of this repository.
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, inject, test } from "vitest";
import { run } from "../../../scripts/run.ts";
import { commandOf } from "../../../scripts/runtimes.ts";
import { compileGo } from "../go.ts";

const module = "connectrpc.com/conformance";
const version = "v1.0.7";

/** Number of cases that the runner has for {@link features}. A lower count means that cases were skipped. */
const cases = 236;

/** The gRPC features that Danube uses. */
const features = {
  versions: ["HTTP_VERSION_2"],
  protocols: ["PROTOCOL_GRPC"],
  codecs: ["CODEC_PROTO"],
  compressions: ["COMPRESSION_IDENTITY"],
  streamTypes: ["STREAM_TYPE_UNARY", "STREAM_TYPE_SERVER_STREAM"],
  supportsH2c: true,
  supportsTls: true,
};

/**
 * "own" is the native call path, tested over "socket" only. "connect" is the path that interceptors and custom
 * transports use.
 */
type ClientKind = "own" | "connect";

/** Ignored by git. test/interop/conformance/client.ts imports the generated messages from here. */
const folder = ".conformance";
const config = join(folder, "config.yaml");

/** Like buf.gen.yaml, but without the field tables, which do not support all of the runner's types. */
const template = {
  version: "v2",
  plugins: [{ local: "protoc-gen-es", out: "gen", opt: ["target=ts", "import_extension=ts", "erasable_syntax=true"] }],
};

/** Runs a command and returns its output. Throws if it fails. */
async function done(command: string, args: string[]): Promise<string> {
  const { code, output } = await run(command, args);
  if (code !== 0) {
    throw new Error(`${command} ${args.join(" ")} exited with code ${code}:\n${output}`);
  }
  return output;
}

/** Returns the path of the runner, installing it if necessary. */
async function runner(): Promise<string> {
  const bin = join(
    process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
    "danube-client",
    `conformance-${version}`,
  );
  const path = join(bin, "connectconformance");
  if (!existsSync(path)) {
    await compileGo("install", [`${module}/cmd/connectconformance@${version}`], { env: { GOBIN: bin } });
  }
  return path;
}

/** Generates the runner's messages, type-checks the client and writes the runner's configuration. */
async function prepare(): Promise<void> {
  const result = await done("go", ["mod", "download", "-json", `${module}@${version}`]);
  const { Dir: source } = JSON.parse(result.slice(result.indexOf("{"))) as { Dir: string };
  mkdirSync(folder, { recursive: true });
  await done("buf", ["generate", join(source, "proto"), "--template", JSON.stringify(template), "--output", folder]);
  await done("tsc", ["-p", "test/interop/conformance"]);
  // JSON is valid YAML.
  writeFileSync(config, JSON.stringify({ features }));
}

const { runtime = "node", transport = "socket" } = inject("run");
const clientKinds: ClientKind[] = transport === "socket" ? ["own", "connect"] : ["connect"];
let runnerPath: string;

beforeAll(async () => {
  runnerPath = await runner();
  await prepare();
});

test.each(clientKinds)(`passes all ${cases} gRPC conformance cases with %s calls`, async (clientKind) => {
  const client = [...commandOf(runtime), "test/interop/conformance/client.ts", transport, clientKind];
  const { code, output } = await run(runnerPath, ["--mode", "client", "--conf", config, "--", ...client], {
    timeoutMs: 180_000,
  });
  expect(code, output).toBe(0);
  expect(output).toContain(`Total cases: ${cases}\n${cases} passed, 0 failed`);
});
