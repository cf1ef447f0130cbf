/** Matches the content types of gRPC over HTTP/2 with Protobuf messages. */
export const grpcContentTypePattern: RegExp = /^application\/grpc(\+proto(buf)?)? *(;|$)/i;
