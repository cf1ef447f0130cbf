import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, posix, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { bundleAvro } from "../../schema/avro/references.ts";
import { bundleJson } from "../../schema/json/references.ts";

export const includeOption = {
  type: "string",
  short: "I",
  multiple: true,
  value: "FOLDER",
  help: "additional directory to search for files that the definition references; may be repeated",
} as const;

/** Bundles a definition with the local files that it references. Returns it unchanged if there are none. */
export function bundleIncludes(type: string, text: string, file: string, include: readonly string[] = []): string {
  const folders = [...(file === "-" ? [] : [dirname(file)]), ...include];
  const find = (name: string) => folders.map((folder) => join(folder, name)).find(existsSync);
  let schema: unknown;
  try {
    schema = parse(text);
  } catch {
    // The caller reports the syntax error.
    return text;
  }
  const findOtherFiles = (extension: string) =>
    folders.flatMap(listFiles).filter((path) => path.endsWith(extension) && path !== resolve(file));
  function resolveReference(url: string, root: string): unknown {
    const to = new URL(url);
    const from = new URL(root);
    const path =
      to.origin === from.origin && find(decodeURIComponent(posix.relative(posix.dirname(from.pathname), to.pathname)));
    const findCandidates = () => findOtherFiles(".json").filter((candidate) => readText(candidate).includes(url));
    return path
      ? readJson(path)
      : findCandidates()
          .map(readJson)
          .find((document) => Object(document).$id === url);
  }
  const bundled =
    type === "avro"
      ? bundleAvro(schema, () => findOtherFiles(".avsc").map(readJson))
      : bundleJson(schema, pathToFileURL(file).href, resolveReference);
  return bundled ? JSON.stringify(bundled, undefined, 2).replace(/"\\u0000(-?\d+)"/g, "$1") : text;
}

/** Skips files such as `._order.avsc`, in which macOS stores attributes in archives and on shared drives. */
function listFiles(folder: string): string[] {
  return readdirSync(folder)
    .filter((name) => !name.startsWith("._"))
    .map((name) => resolve(folder, name));
}

const readText = (path: string) => new TextDecoder().decode(readFileSync(path));

/** Parses JSON. Integers that JavaScript could round are preserved as strings with a NUL prefix. */
function parse(text: string): unknown {
  return JSON.parse(
    text.replace(/"(?:[^"\\]|\\.)*"|[-\d][-+.\de]*/gi, (token) =>
      /^-?\d{16,}$/.test(token) ? `"\\u0000${token}"` : token,
    ),
  );
}

function readJson(path: string): unknown {
  try {
    return parse(readText(path));
  } catch (cause) {
    throw new Error(`${path}: ${(cause as Error).message}`, { cause });
  }
}
