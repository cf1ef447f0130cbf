import type { DanubeError } from "../errors.ts";

/** A period in which no broker responds for a partition or a writer schema. */
export interface Outage {
  /** The start, on the monotonic clock. */
  readonly since: number;
  /** The latest failure. Absent while the broker may merely be slow. */
  readonly error: DanubeError | undefined;
}
