import { ErrorMessage, ErrorType } from "../../../gen/danube_0_4/danube_api_wire.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";

const trailerName = "error-message-bin";

/** Maps legacy error types to the gRPC status codes that Danube 0.7.2 or later uses for them. */
const statusByErrorType: Readonly<Record<number, number>> = {
  [ErrorType.INVALID_TOPIC_NAME]: Code.InvalidArgument,
  [ErrorType.TOPIC_NOT_FOUND]: Code.NotFound,
  [ErrorType.SERVICE_NOT_READY]: Code.Unavailable,
};

/**
 * Converts a failure to the form that Danube 0.7.2 to 0.22 use. Danube 0.7.1 and earlier send the error type in a
 * trailer, and report a missing topic as INVALID_ARGUMENT. Danube 0.23 reports a missing consumer as UNAVAILABLE.
 */
export function normalizeStatus(failure: CallFailure): CallFailure {
  const value = failure.metadata?.get(trailerName);
  const errorTrailer = typeof value === "string" ? decodeTrailer(value) : undefined;
  const status = errorTrailer ? statusByErrorType[errorTrailer.errorType] : inferStatus(failure);
  if (failure.kind !== "status" || status === undefined || status === failure.status) {
    return failure;
  }
  return new CallFailure("status", failure.message || errorTrailer?.errorMessage || "", { status, cause: failure });
}

function inferStatus({ status, message }: CallFailure): number | undefined {
  // Some transports drop the trailer.
  const isMissingTopic = status === Code.InvalidArgument && /unable to find the (requested )?topic/i.test(message);
  const isMissingConsumer = status === Code.Unavailable && /^the consumer with the id \d+ is not on/i.test(message);
  return isMissingTopic || isMissingConsumer ? Code.NotFound : undefined;
}

/** Decodes the base64 error trailer. Returns `undefined` if it is malformed. */
function decodeTrailer(value: string): ErrorMessage | undefined {
  try {
    const bytes = Uint8Array.from(atob(value), (char) => char.charCodeAt(0));
    return ErrorMessage.decode(bytes);
  } catch {
    return undefined;
  }
}
