/**
 * Protocol Buffers, by protobuf-es. It is a separate entry point.
 *
 * @module @danube-messaging/client/protobuf
 */

export { type ProtobufOptions, protobuf } from "../schema/protobuf/protobuf.ts";
