import type { ConnectRouter } from "@connectrpc/connect";
import { type Feature, has, type Version } from "../protocol/features.ts";
import type { BrokerFault } from "./types.ts";

/** Path prefixes of RPCs, each paired with the feature that a broker needs in order to serve those RPCs. */
const calls: readonly (readonly [feature: Feature, path: string])[] = [
  ["inlineSchema", "/danube.Discovery/GetSchema"],
  ["apiKeys", "/danube.AuthService/"],
  ["registry", "/danube_schema.SchemaRegistry/"],
  ["topicSchemaConfig", "/danube_schema.SchemaRegistry/ConfigureTopicSchema"],
  ["topicSchemaConfig", "/danube_schema.SchemaRegistry/UpdateTopicValidationPolicy"],
  ["topicSchemaConfig", "/danube_schema.SchemaRegistry/GetTopicSchemaConfig"],
  ["listSubjects", "/danube_schema.SchemaRegistry/ListSubjects"],
  ["nack", "/danube.ConsumerService/Nack"],
  ["leases", "/danube.ConsumerService/ExtendVisibility"],
  ["tasks", "/danube.ConsumerService/ReportProgress"],
  ["tasks", "/danube.ConsumerService/CancelTaskTree"],
  ["adminWithClients", "/danube_admin."],
];

/** Removes from the router the RPCs that the given Danube version does not implement. */
export function removeMissing({ handlers }: ConnectRouter, version: Version, faults: ReadonlySet<BrokerFault>): void {
  const missing = calls.filter(
    ([feature]) => !has(version, feature) || (feature === "leases" && faults.has("ack-timeout-is-fixed")),
  );
  const present = handlers.filter(({ requestPath }) => !missing.some(([, path]) => requestPath.startsWith(path)));
  handlers.splice(0, handlers.length, ...present);
}
