/**
 * Avro schemas, implemented with `avsc`. This is a separate entry point so that only applications that use Avro need
 * to install that package.
 *
 * @module @danube-messaging/client/avro
 */

export { type AvroEncoding, type AvroOptions, avro } from "../schema/avro/avro.ts";
