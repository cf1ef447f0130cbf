import type { App } from "./world.ts";

/** The arguments of a call. Each path passes the objects themselves, so that the caller can change them afterwards. */
export interface Draft {
  readonly value: { name: string };
  /** `value` as JSON. */
  readonly bytes: Uint8Array;
  readonly topics: string[];
  readonly options: { key: string; attributes: Record<string, string>; signal: AbortSignal; timeoutMs: number };
  abort(): void;
}

/** A copy through `JSON.parse` would round this number. */
const exactId = (JSON as JSON & { rawJSON(text: string): object }).rawJSON("9007199254740993");

export function createDraft({ topic, options }: App, name: string, paddingBytes = 0): Draft {
  const value = { name, id: exactId, padding: "x".repeat(paddingBytes) };
  const controller = new AbortController();
  const { sendTimeoutMs: timeoutMs = 60_000 } = options;
  return {
    value,
    bytes: new TextEncoder().encode(JSON.stringify(value)),
    topics: [topic],
    options: { key: name, attributes: { tenant: name }, signal: controller.signal, timeoutMs },
    abort: () => controller.abort(),
  };
}

/** Changes every part of a draft, like a caller that reuses its objects. */
export function overwrite({ value, bytes, topics, options }: Draft): void {
  value.name = "changed";
  bytes.fill(0);
  topics.fill("/default/changed");
  options.key = "changed";
  options.attributes["tenant"] = "changed";
}
