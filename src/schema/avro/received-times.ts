import { RecentSet } from "../../lib/bounded-collections.ts";
import { describeWrongUnit } from "./time-units.ts";

// `send` rejects a number that is probably in the wrong unit, but an application must be able to forward what it has
// received. The numbers themselves are remembered, because a payload may be copied or changed before it is sent.

const received = new RecentSet<string>(10_000);

/** Remembers a decoded number if `send` would otherwise reject it. */
export function rememberReceived(logicalType: string, count: number | bigint): void {
  if (describeWrongUnit(logicalType, Number(count)) !== undefined) {
    received.add(`${logicalType} ${count}`);
  }
}

/** Whether a number in a suspect unit has recently been decoded as this type. */
export function wasReceived(logicalType: string, count: number | bigint): boolean {
  return received.has(`${logicalType} ${count}`);
}
