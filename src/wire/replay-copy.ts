// A broker stores only a cursor, so a dead letter that must stay is appended to its topic again. This attribute of the
// copy records where and when the dead letter was first stored.
//
// It also names the copy's `deduplicationId`, so it has no effect if another client forwards it to a new message.

export const copyAttribute = "x-danube-js-copy-of";

/** Identifies a dead letter and all its copies within one topic or partition. */
export interface FirstPosition {
  readonly offset: number;
  /** The publish time, as Unix time in milliseconds. */
  readonly time: number;
}

interface StoredLetter {
  /** The `deduplicationId`, if the message has one. */
  readonly id: string | undefined;
  readonly offset?: number | undefined;
  readonly publishedAt: Date;
  readonly attributes: Readonly<Record<string, string>>;
}

/** Returns the attribute for a copy that is sent with the ID `copyId`. */
export function copyOfAttribute(copyId: string, { offset, time }: FirstPosition): Record<string, string> {
  return { [copyAttribute]: `${offset} ${time} ${copyId}` };
}

/** Returns the position that a copy records, or that of the message itself. */
export function firstPositionOf({ id, offset = 0, publishedAt, attributes }: StoredLetter): FirstPosition {
  const match = /^(\d{1,15}) (\d{1,15}) (.+)$/.exec(attributes[copyAttribute] ?? "");
  return match && match[3] === id
    ? { offset: Number(match[1]), time: Number(match[2]) }
    : { offset, time: publishedAt.getTime() };
}
