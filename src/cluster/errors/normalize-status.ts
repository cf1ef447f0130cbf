import { CallFailure, isStatusFailure } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";

/** A broker reports a missing consumer as UNAVAILABLE, which would count as an outage. Converts it to NOT_FOUND. */
export function normalizeStatus(failure: CallFailure): CallFailure {
  const { status, message } = failure;
  return isStatusFailure(failure) &&
    status === Code.Unavailable &&
    /^the consumer with the id \d+ is not on/i.test(message)
    ? new CallFailure("status", message, { status: Code.NotFound, cause: failure })
    : failure;
}
