// Type tests for subclassing errors. This file is only compiled, by `npm run check`.
import { DanubeError } from "@danube-messaging/client";

export class Reported extends DanubeError {
  override toJSON(): object {
    return { ...super.toJSON(), isReported: true };
  }
}
