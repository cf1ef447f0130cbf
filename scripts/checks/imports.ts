import { readFileSync } from "node:fs";
import { join } from "node:path/posix";
import { run } from "../run.ts";
import { readManifest } from "./manifests.ts";
import { assertSame, filesMatching } from "./support.ts";

interface Import {
  /** Whether the import is type-only. */
  isTypeOnly: boolean;
  specifier: string;
  /** The imported file, for relative imports. */
  target: string | undefined;
}

/** Returns a file's static imports and re-exports. */
function importsOf(file: string): Import[] {
  const statements = readFileSync(file, "utf8").matchAll(/^(?:import|export) (type )?(?:[^;"]*?from )?"([^"]+)";/gm);
  return [...statements].map(([, typeKeyword, specifier = ""]) => ({
    isTypeOnly: typeKeyword !== undefined,
    specifier,
    target: specifier.startsWith(".") ? join(file, "..", specifier) : undefined,
  }));
}

/** Returns a file's relative dynamic imports. */
function lazyImportsOf(file: string): Import[] {
  const calls = readFileSync(file, "utf8").matchAll(/\bimport\("(\.[^"]+)"\)/g);
  return [...calls].map(([, specifier = ""]) => ({
    isTypeOnly: false,
    specifier,
    target: join(file, "..", specifier),
  }));
}

/** The folders and files of src/, from the bottom up. Each imports only those before it. */
const layerOrder = [
  "globals.d.ts",
  "lib",
  "wire",
  "transport",
  "errors.ts",
  "events.ts",
  "schema",
  "cluster/names",
  "cluster/auth",
  "cluster/errors",
  "cluster/connections",
  "cluster/routing",
  "cluster/topics",
  "cluster/health",
  "cluster/options.ts",
  "cluster/client-state.ts",
  "cluster/cluster.ts",
  "cluster/operations",
  "registry",
  "context.ts",
  "provisioning",
  "replay",
  "admin",
  "producer",
  "consumer",
  "requester",
  "client",
  "otel",
  "testing/lib",
  "testing/admin-rpc.ts",
  "testing/types.ts",
  "testing/http2",
  "testing/server",
  "testing/schema",
  "testing/consumers",
  "testing/state",
  "testing/topics",
  "testing/broker.ts",
  "testing/cluster",
  "testing/admin",
  "testing/services",
  "testing/web",
  "testing/start.ts",
  "testing/utilities",
  "entries",
  "cli",
];

const layerOf = (file: string) => layerOrder.findIndex((layer) => `${file}/`.startsWith(`src/${layer}/`));

const forbidden: [from: RegExp, to: RegExp, why: string][] = [
  [
    /^src\/transport\/(?!tables\/)/,
    /^src\/transport\/tables\//,
    "transports must not depend on the tables that select them",
  ],
  [/^src\/transport\/(?!socket\/|tables\/)/, /^src\/transport\/socket\//, "transports must be independent"],
  [/^src\/transport\/(?!node\/|tables\/)/, /^src\/transport\/node\//, "transports must be independent"],
  [/^src\/transport\/(?!fetch\/|tables\/)/, /^src\/transport\/fetch\//, "transports must be independent"],
];

/** Checks that imports in src/ follow the layer order, and that only certain folders import `node:` modules. */
export function checkLayers(): void {
  for (const file of filesMatching("src/**/*.ts")) {
    if (layerOf(file) === -1) {
      throw new Error(
        `${file} does not belong to a layer; add its folder to scripts/checks/imports.ts and architecture.md`,
      );
    }
    for (const { specifier, target = "" } of [...importsOf(file), ...lazyImportsOf(file)]) {
      if (specifier.startsWith("node:") && !/^src\/(transport|testing|cli)\//.test(file)) {
        throw new Error(`${file} imports ${specifier}: only transport/, testing/ and cli/ may depend on a runtime`);
      }
      if (target.startsWith("src/") && layerOf(target) > layerOf(file)) {
        throw new Error(`${file} imports ${target}, which is in a higher layer`);
      }
      for (const [from, to, reason] of forbidden) {
        if (from.test(file) && to.test(target)) {
          throw new Error(`${file} imports ${target}: ${reason}`);
        }
      }
    }
  }
}

/** The files of src/ form no import cycle. Type imports and `import()` count too. */
export function checkNoCycles(): void {
  const cycles: string[] = [];
  const visited = new Set<string>();
  const visit = (file: string, path: readonly string[]) => {
    if (path.includes(file)) {
      cycles.push([...path.slice(path.indexOf(file)), file].join(" → "));
    } else if (!visited.has(file)) {
      for (const { target } of [...importsOf(file), ...lazyImportsOf(file)]) {
        if (target !== undefined) {
          visit(target, [...path, file]);
        }
      }
      visited.add(file);
    }
  };
  for (const file of filesMatching("src/**/*.ts")) {
    visit(file, []);
  }
  if (cycles.length > 0 || visited.size === 0) {
    throw new Error(`import cycles found:\n${cycles.join("\n")}`);
  }
}

/** Returns the files and packages that an entry point loads eagerly. */
function collectEagerImports(entry: string): { files: Set<string>; packages: Set<string> } {
  const files = new Set<string>();
  const packages = new Set<string>();
  const visit = (file: string) => {
    if (files.has(file)) {
      return;
    }
    files.add(file);
    for (const { specifier, target } of importsOf(file).filter(({ isTypeOnly }) => !isTypeOnly)) {
      if (target === undefined) {
        packages.add(specifier);
      } else {
        visit(target);
      }
    }
  };
  visit(entry);
  return { files, packages };
}

export function checkEagerImports(): void {
  const { files, packages } = collectEagerImports("src/entries/main.ts");
  const unexpected = [
    ...[...packages].filter((name) => /^@(connectrpc|bufbuild)\//.test(name)),
    ...Object.keys(readManifest().peerDependencies).filter((name) => packages.has(name)),
    ...["src/schema/avro/avro.ts", "src/schema/protobuf/protobuf.ts"].filter((file) => files.has(file)),
  ];
  if (unexpected.length > 0 || !files.has("src/schema/json/json.ts")) {
    throw new Error(
      `unexpected eager imports among the ${files.size} files of src/entries/main.ts: ${unexpected.join(", ")}`,
    );
  }
}

/** The folders that a publisher does not need with the default transport. */
const onDemandFolders = /^src\/(consumer|client\/deployment|transport\/(connect|fetch|node))\//;

/** The files of those folders that the main entry point loads anyway. */
const eagerExceptions = [
  // `subscribe`, `createRequester` and `connect` check their options before they load anything.
  "src/consumer/dead-letters/letter-topic.ts",
  "src/consumer/decoding/payload-decoder.ts",
  "src/consumer/jobs/payload.ts",
  "src/consumer/load-consumer.ts",
  "src/consumer/options.ts",
  "src/consumer/subscribe.ts",
  "src/transport/fetch/dial-options.ts",
  // Requesters, which load at the start, delete their reply subscription.
  "src/consumer/provisioning/delete-subscription.ts",
  // Publishers cancel tasks too.
  "src/consumer/jobs/canceled-tasks.ts",
];

export function checkPublisherImports(): void {
  const { files } = collectEagerImports("src/entries/main.ts");
  const eager = [...files].filter((file) => onDemandFolders.test(file));
  assertSame("the files that a publisher loads without need", eager.toSorted(), eagerExceptions.toSorted());
}

/** The other entry points, and the runtime modules that each may load. */
const otherEntries: Record<string, readonly string[]> = {
  edge: ["cloudflare:sockets"],
  web: [],
  "edge-full": ["cloudflare:sockets"],
  "web-full": [],
};

export async function checkEntryPoints(): Promise<void> {
  const names = Object.keys(otherEntries);
  for (const name of names) {
    const { files, packages } = collectEagerImports(`src/entries/${name}.ts`);
    const runtimeModules = [...packages].filter((specifier) => specifier.includes(":"));
    assertSame(`the runtime modules loaded by src/entries/${name}.ts`, runtimeModules, otherEntries[name]);
    const globals = [...files].filter((file) =>
      /\b(Buffer|process|setImmediate|require)\b[.(]/.test(
        readFileSync(file, "utf8").replace(/^ *(\/\/|\/?\*).*$/gm, ""),
      ),
    );
    const connectPackages = [...packages].filter((specifier) => /^@(connectrpc|bufbuild)\//.test(specifier));
    // The full entry points load Connect on the first call that needs it.
    const isValid =
      connectPackages.length === 0 && files.has("src/transport/tables/with-connect.ts") === name.endsWith("-full");
    if (!isValid || globals.length > 0 || !files.has("src/client/create-client.ts")) {
      throw new Error(
        `unexpected imports or Node globals in src/entries/${name}.ts: it loads [${[...packages].join(", ")}]; files using Node globals: [${globals.join(", ")}]`,
      );
    }
  }
  const sources = ["main", ...names].map((name) => `src/entries/${name}.ts`);
  const { output } = await run("deno", ["doc", "--quiet", "--json", ...sources]);
  const { nodes } = JSON.parse(output.slice(output.indexOf("{"))) as {
    nodes: Record<string, { symbols: { name: string }[] }>;
  };
  const [main, ...others] = sources.map((source) => {
    const node = Object.entries(nodes).find(([file]) => file.endsWith(`/${source}`))?.[1];
    return node?.symbols.map(({ name }) => name).sort();
  });
  for (const [i, other] of others.entries()) {
    assertSame(`the exports of src/entries/main.ts and ${sources[i + 1]}`, main, other);
  }
  if (!main?.includes("connect")) {
    throw new Error(`export connect not found in the deno doc output for src/entries/main.ts: ${main}`);
  }
}
