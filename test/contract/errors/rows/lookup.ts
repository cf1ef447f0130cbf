import { Code } from "@connectrpc/connect";
import type {
  HealthCheckRequest_ClientType as ClientType,
  HealthCheckRequest,
  TopicLookupRequest,
} from "../../../../gen/danube/danube_api_pb.ts";
import { prepareCall } from "../calls.ts";
import type { ErrorRow } from "../row.ts";
import { changed } from "../wire.ts";

export const badName = "The topic: … has an invalid format, should be: /namespace_name/topic_name";

export const lookupRows: ErrorRow[] = [
  {
    id: "lookup-name",
    rpcs: ["TopicLookup", "TopicPartitions"],
    when: "the topic name is invalid (`createProducer` normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: badName,
    error: { code: "INVALID_TOPIC" },
    recovery: "none",
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [changed<TopicLookupRequest>(rpc, (request) => (request.topic = "/default/no name"))]),
  },
  {
    id: "lookup-unknown",
    rpcs: ["TopicLookup"],
    when: "the topic does not exist, so the client creates the topic",
    status: Code.NotFound,
    message: "Unable to find the requested topic: …",
    recovery: "none",
    provoke: async (context) => {
      const danube = context.connect();
      const { send } = await danube.createProducer({ topic: context.topic() });
      return { result: send("x"), passes: true };
    },
  },
  {
    id: "partitions-unknown",
    rpcs: ["TopicPartitions"],
    when: "the topic does not exist; the partition list is empty, and `cancel` fails",
    status: 0,
    message: "",
    error: { code: "TOPIC_NOT_FOUND" },
    recovery: "none",
    provoke: async (context) => ({
      result: context.connect().cancel({ topics: [context.topic()], task: "task" }),
      passes: false,
    }),
  },
  {
    id: "health-kind",
    rpcs: ["HealthCheck"],
    when: "the client type is invalid (the client always sends a valid one)",
    status: Code.InvalidArgument,
    message: "Invalid client type",
    error: { code: "PROTOCOL" },
    recovery: "none",
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [changed<HealthCheckRequest>(rpc, (request) => (request.client = 7 as ClientType))]),
  },
  {
    id: "health-unknown",
    rpcs: ["HealthCheck"],
    when: "the health check in `ready()` returns CLOSE for a producer that does not exist",
    status: 0,
    message: "",
    recovery: "none",
    provoke: (context, rpc) => prepareCall(context, rpc),
  },
];
