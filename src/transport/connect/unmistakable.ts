import { create, type Message } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { type ProducerRequest, SchemaReferenceSchema } from "../../../gen/danube/danube_api_pb.ts";

/**
 * CreateProducer names a version in two fields of a oneof, so that brokers of 0.5 cannot mistake it (registry/registry-client.ts). protobuf-es keeps the
 * last one only: the other is put before it again.
 */
export function unmistakable<M extends Message>(message: M): M {
  const { schemaRef } = message as Partial<ProducerRequest>;
  if (message.$typeName !== "danube.ProducerRequest" || !schemaRef || schemaRef.versionRef.case === undefined) {
    return message;
  }
  const { subject, versionRef } = schemaRef;
  if (versionRef.case === "pinnedVersion") {
    return message;
  }
  const { useLatest, minVersion } = SchemaReferenceSchema.field;
  const [field, value] = versionRef.case === "minVersion" ? [minVersion, versionRef.value] : [useLatest, 1];
  const both = create(SchemaReferenceSchema, { subject, versionRef: { case: "pinnedVersion", value: 1 } });
  // Unknown fields are written behind the known ones.
  both.$unknown = [{ no: field.number, wireType: WireType.Varint, data: new BinaryWriter().uint32(value).finish() }];
  return { ...message, schemaRef: both };
}
