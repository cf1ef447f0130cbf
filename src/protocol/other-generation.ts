import { undecodable } from "../cluster/error-table.ts";
import { isDanubeError } from "../errors.ts";
import { CallFailure, isAnswer } from "../transport/call-failure.ts";
import * as Code from "../wire/code.ts";

/** Brokers until 0.5, of a request of later ones that they can read, but for what is not in it. */
const incomplete = /without specifying the schema|dispatch strategy is missing/i;

/** The cause of what a generation cannot do: another one may, so that it is worth finding out which the broker is of. */
export const onlyLater = "only brokers of a later generation can";

/** Whether a call failed because the broker is, or would have to be, of another generation than it was spoken to. */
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

/** Whether the broker does not have the call at all. HTTP's 404, which is the same to gRPC, is no broker's word. */
export function isUnknownCall(failure: CallFailure): boolean {
  return isAnswer(failure) && failure.status === Code.Unimplemented;
}
