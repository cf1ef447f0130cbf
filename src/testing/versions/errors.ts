import { create, toBinary } from "@bufbuild/protobuf";
import { Code, ConnectError, encodeBinaryHeader } from "@connectrpc/connect";
import { ErrorMessageSchema, ErrorType } from "../../../gen/danube_0_4/danube_api_pb.ts";
import { hasFeature, type Version } from "./features.ts";

/** Creates broker errors. Older brokers repeat the status message in a trailer, together with an error type. */
export interface BrokerErrors {
  create(message: string, code: Code, kind?: ErrorType): ConnectError;
  invalidName(topic: string): ConnectError;
  topicNotFound(message: string): ConnectError;
}

/** The error of a call for a topic that is leaving the broker, or has left it. */
export function notServedError(topic: string): ConnectError {
  return new ConnectError(`topic ${topic} is not served by this broker any more, look it up again`, Code.Unavailable);
}

export function createBrokerErrors(version: Version): BrokerErrors {
  const hasErrorTrailer = hasFeature(version, "errorTrailer");

  function createError(message: string, code: Code, kind: ErrorType = ErrorType.UNKNOWN_ERROR): ConnectError {
    const error = new ConnectError(message, code);
    if (hasErrorTrailer) {
      const bytes = toBinary(
        ErrorMessageSchema,
        create(ErrorMessageSchema, { errorType: kind, errorMessage: message }),
      );
      error.metadata.set("error-message-bin", encodeBinaryHeader(bytes));
    }
    return error;
  }

  return {
    create: createError,
    invalidName: (topic) =>
      createError(
        `The topic: ${topic} has an invalid format, should be: /namespace_name/topic_name`,
        Code.InvalidArgument,
        ErrorType.INVALID_TOPIC_NAME,
      ),
    topicNotFound: (message) =>
      createError(message, hasErrorTrailer ? Code.InvalidArgument : Code.NotFound, ErrorType.TOPIC_NOT_FOUND),
  };
}
