import { undecodable } from "../cluster/errors/error-table.ts";
import { isDanubeError } from "../errors.ts";
import { CallFailure, isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";

/**
 * Matches the errors that Danube 0.5 and earlier return when they can decode a newer request but a required field is
 * missing.
 */
const incomplete = /without specifying the schema|dispatch strategy is missing/i;

/** The `cause` of an error that a later protocol version would avoid. It triggers version detection. */
export const onlyLater = "requires a later protocol version";

/** Whether a call failed because the broker uses, or the call requires, a different protocol version. */
export function isForeign(reason: unknown): boolean {
  const failure = isDanubeError(reason) ? reason.cause : reason;
  return failure === onlyLater || isUnread(reason) || (failure instanceof CallFailure && isUnknownCall(failure));
}

/** Whether the broker could not read the request. */
function isUnread(reason: unknown): boolean {
  return (
    isAnswer(reason) &&
    ((reason.status === Code.Internal && undecodable.test(reason.message)) ||
      (reason.status === Code.InvalidArgument && incomplete.test(reason.message)))
  );
}

/**
 * Whether the broker does not implement the call. An HTTP 404 response also maps to UNIMPLEMENTED, but it does not come
 * from a broker.
 */
export function isUnknownCall(failure: CallFailure): boolean {
  return isAnswer(failure) && failure.status === Code.Unimplemented;
}
