import { DanubeError, isDanubeError, type SendOutcome } from "../../errors.ts";

/** Whether the token function failed in a way that an outage of the token service explains. Nothing was sent. */
export function isTokenFailure(reason: unknown): reason is DanubeError {
  return isDanubeError(reason) && reason.code === "UNAUTHENTICATED" && reason.retryable;
}

/**
 * Creates the error for a call that has reached its deadline while the token function was failing. The code is not
 * `TIMEOUT`, which would point to the brokers. The cause is the error that the function threw.
 */
export function tokenTimeoutError(
  problem: string,
  { message, cause }: DanubeError,
  outcome?: SendOutcome,
): DanubeError {
  return new DanubeError("UNAUTHENTICATED", `${problem}: ${message}`, { cause, outcome, retryable: true });
}
