/**
 * Protocol Buffers schemas, implemented with protobuf-es.
 *
 * @module @danube-messaging/client/protobuf
 */

export { type ProtobufOptions, protobuf } from "../schema/protobuf/protobuf.ts";
