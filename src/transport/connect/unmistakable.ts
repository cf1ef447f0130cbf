import { create, type Message } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { type ProducerRequest, SchemaReferenceSchema } from "../../../gen/danube/danube_api_pb.ts";

/**
 * Restores the field that protobuf-es drops when it decodes a CreateProducer request. The request sets two fields of
 * the version oneof, so that Danube 0.5 brokers cannot misread it (see registry/registry-client.ts). protobuf-es keeps
 * only the last of the two fields.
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
  // Unknown fields are serialized after known fields.
  both.$unknown = [{ no: field.number, wireType: WireType.Varint, data: new BinaryWriter().uint32(value).finish() }];
  return { ...message, schemaRef: both };
}
