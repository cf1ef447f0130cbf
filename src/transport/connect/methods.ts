import type { DescMethod } from "@bufbuild/protobuf";
import { ConsumerService, Discovery, HealthCheck, ProducerService } from "../../../gen/danube/danube_api_pb.ts";
import { ListSubjectsRequestSchema, SchemaRegistry } from "../../../gen/danube_schema/schema_registry_pb.ts";
import type { RpcMethod } from "../../wire/rpc.ts";

const services = [ProducerService, ConsumerService, Discovery, HealthCheck, SchemaRegistry];
const methodsByPath: ReadonlyMap<string, DescMethod> = new Map(
  services.flatMap(({ typeName, methods }) => methods.map((method) => [`/${typeName}/${method.name}`, method])),
);

/**
 * Schema of a message without fields, which preserves all data as unknown fields. Importing Protobuf's `Empty` instead
 * would add all other well-known types to the bundle.
 */
const opaqueSchema = ListSubjectsRequestSchema;

/** Describes a method without its message types. Used for admin calls, whose descriptors would enlarge every bundle. */
function createOpaqueMethod({ path, name }: RpcMethod): DescMethod {
  const parent = { ...ConsumerService, typeName: path.split("/")[1] as string };
  return { ...ConsumerService.method.ack, name, parent, input: opaqueSchema, output: opaqueSchema };
}

/** Returns the protobuf-es descriptor of a method, which Connect, interceptors and custom transports require. */
export function methodOf<D extends DescMethod>(rpc: RpcMethod): D {
  return (methodsByPath.get(rpc.path) ?? createOpaqueMethod(rpc)) as D;
}
