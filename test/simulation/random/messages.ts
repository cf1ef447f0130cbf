// The messages of a scenario carry their identity in the payload, so that every observer can recognize them.

import type { ScriptSpec } from "./scenario.ts";

export const topic = "/default/orders";
export const deadLetterTopic = "/default/failed";
export const requestTopic = "/default/prices";
export const scriptTopic = "/default/signups";
/** Its namespace does not exist. */
export const unavailableTopic = "/missing/failed";

export interface OrderPayload {
  id: string;
  /** The length of `padding`. */
  bytes: number;
  padding: string;
}

export interface MessageIdentity {
  publisher: string;
  /** The position among the publisher's messages. */
  sequence: number;
  /** 0 for the original, and 1 for the application's resend. */
  copy: number;
}

export function formatId({ publisher, sequence, copy }: MessageIdentity): string {
  return `${publisher}/${sequence}/${copy}`;
}

export function parseId(id: string): MessageIdentity {
  const [publisher = "", sequence, copy] = id.split("/");
  return { publisher, sequence: Number(sequence), copy: Number(copy) };
}

export function payloadOf(id: string, bytes: number): OrderPayload {
  return { id, bytes, padding: "x".repeat(bytes) };
}

const decoder = new TextDecoder();

/** Reads the ID without decoding the padding. */
export function idIn(payload: Uint8Array): string {
  return /^{"id":"([^"]+)"/.exec(decoder.decode(payload.subarray(0, 64)))?.[1] ?? "";
}

export function listedSubscriptions({ subscriptions }: ScriptSpec): { name: string; type: "shared" | "exclusive" }[] {
  return [{ name: "mail", type: "shared" } as const, { name: "audit", type: "exclusive" } as const].slice(
    0,
    subscriptions,
  );
}

export function subscriptionName(service: number): string {
  return `service-${service}`;
}
