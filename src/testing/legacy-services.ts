import type { ConnectRouter } from "@connectrpc/connect";
import { Code } from "@connectrpc/connect";
import { AuthService, Discovery, ErrorType } from "../../gen/danube_0_4/danube_api_pb.ts";
import type { Around } from "./around.ts";
import type { Shared } from "./shared.ts";

/** Registers the RPCs that only older brokers have. */
export function registerLegacyServices(
  router: ConnectRouter,
  { shared, around }: { shared: Shared; around: Around },
): void {
  const { metadata, failures, credentials, topicNames } = shared;

  router.rpc(AuthService.method.authenticate, ({ apiKey }, context) =>
    around("Authenticate", context, () => ({ token: credentials.exchange(apiKey) })),
  );

  router.rpc(Discovery.method.getSchema, ({ requestId, topic }, context) =>
    around("GetSchema", context, () => {
      // Real brokers assume that all partitions share a schema, and that any topic whose name starts with the requested
      // name is a partition.
      const [first] = metadata.partitionsOf(topicNames(topic));
      if (first === undefined) {
        const message = `Unable to find the requested topic: ${topic}`;
        throw failures.of(message, Code.NotFound, ErrorType.TOPIC_NOT_FOUND);
      }
      const schema = metadata.topics.get(first)?.schema;
      if (!schema) {
        return { requestId };
      }
      const { name, type, definition } = schema;
      return { requestId, schema: { name, typeSchema: type, schemaData: new Uint8Array(definition) } };
    }),
  );
}
