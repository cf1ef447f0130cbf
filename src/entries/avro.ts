/**
 * Avro, by the package `avsc`. It is a separate entry point, so that only programs that send Avro need that package.
 *
 * @module @danube-messaging/client/avro
 */

export { type AvroEncoding, type AvroOptions, avro } from "../schema/avro/avro.ts";
