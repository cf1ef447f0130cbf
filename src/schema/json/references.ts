import { inside, isObject } from "./definition.ts";

type Node = Record<string, unknown>;

/** Indexes the schemas of one or more documents by the URLs that `$ref` can use. */
export class JsonReferences {
  /** Maps each schema to the base URL of its references. */
  readonly bases: Map<Node, string> = new Map();
  readonly #places = new Map<string, { schema: unknown; pointer: string }>();

  /** Indexes a document under `url`. `pointer` is the location of the document in the bundle. */
  add(document: unknown, url: string, pointer: string = ""): this {
    const [, old] = /draft-0?([467])/.exec(String(Object(document).$schema)) ?? [];
    const visit = (schema: unknown, outer: string, pointer: string): void => {
      if (isObject(schema)) {
        const [base, fragment] = resolve(
          old && schema !== document && schema["$ref"] ? "" : schema[old === "4" ? "id" : "$id"],
          outer,
        );
        for (const name of [base === outer ? undefined : "", fragment || undefined, schema["$anchor"]]) {
          if (name !== undefined) {
            this.#places.set(`${base}#${name}`, { schema, pointer });
          }
        }
        this.bases.set(schema, base);
        for (const [keyword, value] of Object.entries(schema)) {
          inside(keyword, value, (inner, ...path) => visit(inner, base, pointer + path.map(step).join("")));
        }
      }
    };
    this.#places.set(`${url}#`, { schema: document, pointer });
    visit(document, url, pointer);
    return this;
  }

  /** Resolves the `$ref` of a schema. If the target document has not been added, the result contains only `url`. */
  follow(from: Node): { url: string; schema?: unknown; pointer?: string } {
    const [url, fragment] = resolve(from["$ref"], this.bases.get(from) as string);
    const path = fragment.startsWith("/") ? fragment : "";
    const place = this.#places.get(`${url}#${path ? "" : fragment}`);
    const schema = decodeURIComponent(path)
      .split("/")
      .slice(1)
      .reduce((outer, name) => Object(outer)[name.replaceAll("~1", "/").replaceAll("~0", "~")], place?.schema);
    return place ? { url, schema, pointer: place.pointer + path } : { url };
  }
}

const step = (name: string) => `/${encodeURI(name.replaceAll("~", "~0").replaceAll("/", "~1")).replaceAll("#", "%23")}`;

function resolve(reference: unknown, base: string): [url: string, fragment: string] {
  const whole = typeof reference === "string" && URL.canParse(reference, base) ? new URL(reference, base).href : base;
  const [url = "", fragment = ""] = whole.split("#");
  return [url, fragment];
}

/**
 * Bundles a JSON Schema document with the documents that it references, since the registry stores a single definition.
 * Returns `undefined` if no other document is needed. `load` receives the URL of a referenced document and the URL of
 * the root document, and returns the referenced document if it is available.
 */
export function bundleJson(
  document: unknown,
  url: string,
  load: (url: string, root: string) => unknown,
): object | undefined {
  const copy = (value: unknown): Node => JSON.parse(JSON.stringify(value));
  const root = copy(document);
  const references = new JsonReferences().add(root, url);
  const draftOf = (one: Node) => /draft\D*(\d+)/.exec(String(one["$schema"]))?.[1];
  const draft = draftOf(Object(root)) ?? "2020";
  const keyword = Number(draft) < 2019 ? "definitions" : "$defs";
  const loaded = new Set<string>();
  // The loop also visits the schemas that it adds.
  for (const schema of references.bases.keys()) {
    const target = typeof schema["$ref"] === "string" ? references.follow(schema) : undefined;
    const found =
      target && !("pointer" in target) && !loaded.has(target.url)
        ? load(target.url, references.bases.get(root) as string)
        : undefined;
    if (target && found !== undefined) {
      const other = copy(found);
      const name = `file-${loaded.add(target.url).size}`;
      if ((draftOf(other) ?? draft) !== draft) {
        throw new TypeError(`${schema["$ref"]} uses a different JSON Schema draft than the schema that references it`);
      }
      root[keyword] = { ...(root[keyword] as object), [name]: other };
      references.add(other, target.url, `/${keyword}/${name}`);
    }
  }
  for (const schema of references.bases.keys()) {
    const pointer = typeof schema["$ref"] === "string" ? references.follow(schema).pointer : undefined;
    if (pointer !== undefined) {
      schema["$ref"] = `#${pointer}`;
    }
    // Remove nested IDs, because pointers are relative to the nearest ID.
    for (const name of schema === root ? [] : ["$id", "id", "$schema", "$anchor"]) {
      delete schema[name];
    }
  }
  return loaded.size > 0 ? root : undefined;
}
