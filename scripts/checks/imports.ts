import { readFileSync } from "node:fs";
import { join } from "node:path/posix";
import { run } from "../run.ts";
import { manifest } from "./manifests.ts";
import { filesMatching, same } from "./support.ts";

interface Import {
  /** Whether nothing is loaded for it. */
  types: boolean;
  specifier: string;
  /** The file, where it is one of ours. */
  target: string | undefined;
}

/** What a file imports, or exports from elsewhere, but by `import()`. */
function importsOf(file: string): Import[] {
  const statements = readFileSync(file, "utf8").matchAll(/^(?:import|export) (type )?(?:[^;"]*?from )?"([^"]+)";/gm);
  return [...statements].map(([, types, specifier = ""]) => ({
    types: types !== undefined,
    specifier,
    target: specifier.startsWith(".") ? join(file, "..", specifier) : undefined,
  }));
}

/** Which folders of src/ may import a runtime's own modules, and which may import which others. */
export function layers(): void {
  const runtimeRooms = /^src\/(transport|testing|cli)\//;
  // What every entry loads, of which some are to be small.
  const lean = /^src\/(cluster|lib|producer|protocol|transport|wire|schema\/(?!(evolution\/)?protobuf))/;
  const forbidden: [from: RegExp, to: RegExp, why: string][] = [
    [
      /^src\/(transport|connect-rpc)\//,
      /^src\/(cluster|producer|consumer|testing|cli)\//,
      "a transport knows no topic",
    ],
    [/^src\/lib\//, /^src\/(?!lib\/)/, "lib/ stands alone"],
    [/^src\/wire\//, /^src\/(?!wire\/|lib\/)/, "what stands on the wire is only that"],
    [lean, /^src\/connect-rpc\//, "Connect is put in by the entries"],
    [/^src\/cluster\//, /^src\/(producer|consumer|schema|testing|cli)\//, "the way to a broker knows no client of it"],
    [/^src\/schema\//, /^src\/(producer|consumer|testing|cli)\//, "a schema knows nobody who uses it"],
    [/^src\/protocol\//, /^src\/(producer|consumer|testing|cli)\//, "a dialect knows nobody who speaks it"],
    [/^src\/producer\//, /^src\/consumer\//, "who only publishes loads nothing of a consumer"],
    [
      /^src\/(?!wire\/|connect-rpc\/|testing\/|cluster\/error-trailer\.ts$)/,
      /^gen\/danube_0_/,
      "the messages of older brokers have their types in wire/",
    ],
    [/^src\/(?!protocol\/|testing\/)/, /^src\/protocol\/(v0-|features)/, "nothing else asks which generation it is"],
    [/^src\/(?!testing\/|cli\/)/, /^src\/(testing|cli)\//, "the library does not need its test kit or its command"],
  ];
  for (const file of filesMatching("src/**/*.ts")) {
    for (const { types, specifier, target } of importsOf(file)) {
      if (lean.test(file) && !types && /^@(connectrpc|bufbuild)\//.test(specifier)) {
        throw new Error(`${file} loads ${specifier}: with it every bundle would be three times as large`);
      }
      if (specifier.startsWith("node:") && !runtimeRooms.test(file)) {
        throw new Error(`${file} imports ${specifier}: only transports, the test kit and the command know a runtime`);
      }
      for (const [from, to, why] of forbidden) {
        if (target !== undefined && from.test(file) && to.test(target)) {
          throw new Error(`${file} imports ${target}: ${why}`);
        }
      }
    }
  }
}

/** No file of src/ imports itself by way of others. Types count too: to read one such file is to read them all. */
export function noCircles(): void {
  const circles: string[] = [];
  const done = new Set<string>();
  const visit = (file: string, path: readonly string[]) => {
    if (path.includes(file)) {
      circles.push([...path.slice(path.indexOf(file)), file].join(" → "));
    } else if (!done.has(file)) {
      for (const { target } of importsOf(file)) {
        if (target !== undefined) {
          visit(target, [...path, file]);
        }
      }
      done.add(file);
    }
  };
  for (const file of filesMatching("src/**/*.ts")) {
    visit(file, []);
  }
  if (circles.length > 0 || done.size === 0) {
    throw new Error(`circles of imports:\n${circles.join("\n")}`);
  }
}

/** What an entry loads at once: the files that it imports, and the packages that those do. */
function loadedBy(entry: string): { files: Set<string>; packages: Set<string> } {
  const files = new Set<string>();
  const packages = new Set<string>();
  const visit = (file: string) => {
    if (files.has(file)) {
      return;
    }
    files.add(file);
    for (const { specifier, target } of importsOf(file).filter(({ types }) => !types)) {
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

export function weight(): void {
  const { files, packages } = loadedBy("src/index.ts");
  const heavy = [
    ...Object.keys(manifest().peerDependencies).filter((name) => packages.has(name)),
    ...["src/schema/avro.ts", "src/schema/protobuf.ts"].filter((file) => files.has(file)),
  ];
  if (heavy.length > 0 || !files.has("src/schema/json.ts")) {
    throw new Error(`src/index.ts loads ${heavy.join(", ")} (of ${files.size} files)`);
  }
}

/** The entries beside the main one, and the modules of a runtime that each may load. */
const otherEntries: Record<string, readonly string[]> = {
  workers: ["cloudflare:sockets"],
  web: [],
  "workers-full": ["cloudflare:sockets"],
  "web-full": [],
};

export async function entries(): Promise<void> {
  const names = Object.keys(otherEntries);
  for (const name of names) {
    const { files, packages } = loadedBy(`src/${name}.ts`);
    const own = [...packages].filter((specifier) => specifier.includes(":"));
    same(`the modules of a runtime that src/${name}.ts loads`, own, otherEntries[name]);
    const globals = [...files].filter((file) =>
      /\b(Buffer|process|setImmediate|require)\b[.(]/.test(
        readFileSync(file, "utf8").replace(/^ *(\/\/|\/?\*).*$/gm, ""),
      ),
    );
    const connect = [...packages].filter((specifier) => /^@(connectrpc|bufbuild)\//.test(specifier));
    // The full ones load Connect by the first call that needs it.
    const right = connect.length === 0 && files.has("src/transport/tables/with-connect.ts") === name.endsWith("-full");
    if (!right || globals.length > 0 || !files.has("src/client.ts")) {
      throw new Error(
        `src/${name}.ts loads ${[...packages].join(", ")}; Node's own words are in ${globals.join(", ")}`,
      );
    }
  }
  const sources = ["index", ...names].map((name) => `src/${name}.ts`);
  const { output } = await run("deno", ["doc", "--quiet", "--json", ...sources]);
  const { nodes } = JSON.parse(output.slice(output.indexOf("{"))) as {
    nodes: Record<string, { symbols: { name: string }[] }>;
  };
  const [main, ...others] = sources.map((source) => {
    const node = Object.entries(nodes).find(([file]) => file.endsWith(`/${source}`))?.[1];
    return node?.symbols.map(({ name }) => name).sort();
  });
  for (const [i, other] of others.entries()) {
    same(`the exports of src/index.ts and ${sources[i + 1]}`, main, other);
  }
  if (!main?.includes("connect")) {
    throw new Error(`deno doc does not find connect in src/index.ts: ${main}`);
  }
}
