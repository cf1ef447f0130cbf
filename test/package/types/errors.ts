// Type tests for mocking and subclassing errors. This file is only compiled, by `npm run check`.
import { DanubeError, type RetryingEvent } from "@danube-messaging/client";

export const error: DanubeError = {
  name: "DanubeError",
  message: "made up for a test",
  code: "TIMEOUT",
  retryable: true,
  outcome: "not-sent",
};

export const event: Pick<RetryingEvent, "error"> = { error };

export class Reported extends DanubeError {
  toJSON(): string {
    return this.message;
  }
}
