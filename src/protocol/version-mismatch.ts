import { decodeErrorPattern } from "../cluster/errors/error-table.ts";
import { isDanubeError } from "../errors.ts";
import { CallFailure, isStatusFailure } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";

/**
 * Matches the errors that Danube 0.5 and earlier return when they can decode a newer request but a required field is
 * missing.
 */
const missingFieldPattern = /without specifying the schema|dispatch strategy is missing/i;

/** The `cause` of an error that a later protocol version would avoid. It triggers version detection. */
export const requiresNewerProtocol = "requires a later protocol version";

/** Whether a call failed because the broker uses, or the call requires, a different protocol version. */
export function isVersionMismatch(reason: unknown): boolean {
  const failure = isDanubeError(reason) ? reason.cause : reason;
  return (
    failure === requiresNewerProtocol ||
    isUndecodableRequest(reason) ||
    (failure instanceof CallFailure && isUnknownCall(failure))
  );
}

/** Whether the broker could not read the request. */
function isUndecodableRequest(reason: unknown): boolean {
  return (
    isStatusFailure(reason) &&
    ((reason.status === Code.Internal && decodeErrorPattern.test(reason.message)) ||
      (reason.status === Code.InvalidArgument && missingFieldPattern.test(reason.message)))
  );
}

/**
 * Whether the broker does not implement the call. An HTTP 404 response also maps to UNIMPLEMENTED, but it does not come
 * from a broker.
 */
export function isUnknownCall(failure: CallFailure): boolean {
  return isStatusFailure(failure) && failure.status === Code.Unimplemented;
}
