import { concat, utf8 } from "../lib/bytes.ts";
import { attribute } from "./attributes.ts";
import { hashOf } from "./checkpoint-owner.ts";

// A checkpoint is the only data that a consumer can store with a message, so it also holds the message's crash record.
// The record is white space after the application's JSON, or after `null`, so that any client can parse the checkpoint:
//
//   JSON  \r\t\r\t  32 spaces or tabs  \r  one space per crash  one tab per shared turn
//
// The 32 characters are a hash of the record's subject. A broker's dead letter, and a replay of it, keep the checkpoint,
// but are other messages and must not inherit the record.

/** What is known about the processes that have ended while they were handling a message. */
export interface CrashRecord {
  readonly crashes: number;
  /** How often the message was started together with other suspects, because one of them had waited too long. */
  readonly sharedTurns: number;
}

export const noCrashes: CrashRecord = { crashes: 0, sharedTurns: 0 };

const placeholder = "null";
const recordPattern = /\r\t\r\t([ \t]{32})\r( *)(\t*)$/;

function encodeSubject(subject: string): string {
  const bits = Number.parseInt(hashOf(subject), 16).toString(2).padStart(32, "0");
  return bits.replaceAll("0", " ").replaceAll("1", "\t");
}

/** Returns the checkpoint to store. `checkpoint` is the application's, and must be a JSON object or array. */
export function withCrashRecord(checkpoint: Uint8Array | undefined, subject: string, record: CrashRecord): Uint8Array {
  if (checkpoint && record.crashes === 0) {
    return checkpoint;
  }
  const text = `\r\t\r\t${encodeSubject(subject)}\r${" ".repeat(record.crashes)}${"\t".repeat(record.sharedTurns)}`;
  return concat([checkpoint ?? utf8.encode(placeholder), utf8.encode(text)]);
}

/** Removes any crash record from a message's attributes. Returns the record if it is about `subject`. */
export function takeCrashRecord(attributes: Record<string, string>, subject?: string): CrashRecord | undefined {
  const match = recordPattern.exec(decodeCheckpoint(attributes));
  if (!match) {
    return undefined;
  }
  const [, encodedSubject, crashes = "", sharedTurns = ""] = match;
  const checkpoint = match.input.slice(0, match.index);
  if (checkpoint === placeholder) {
    delete attributes[attribute.checkpoint];
    delete attributes[attribute.checkpointOwner];
  } else {
    attributes[attribute.checkpoint] = btoa(checkpoint);
  }
  const isAboutSubject = subject !== undefined && encodedSubject === encodeSubject(subject);
  return isAboutSubject ? { crashes: crashes.length, sharedTurns: sharedTurns.length } : undefined;
}

/** Returns the checkpoint with one character per byte, or the empty string if there is none. */
function decodeCheckpoint({ [attribute.checkpoint]: base64 = "" }: Readonly<Record<string, string>>): string {
  try {
    return atob(base64);
  } catch {
    // A producer set the attribute to invalid base64.
    return "";
  }
}
