import type { TopicSchemaConfig, ValidationPolicy } from "../../registry/schemas.ts";
import type { SchemaType } from "../../schema/schema.ts";
import { type Command, command, type Listed } from "../command.ts";
import type { Values } from "../options.ts";
import { print, printError, toJson } from "../output.ts";
import { plain } from "../table.ts";
import { oneOf } from "../usage.ts";
import { registryOptions, withRegistry } from "./registry.ts";

// The commands that change what a topic's messages must be.

const policies: readonly ValidationPolicy[] = ["none", "warn", "enforce"];

const payloadOption = {
  "payload-validation": {
    type: "string",
    value: "ON",
    help: "whether the broker also validates payloads by the definition (default: as it is, and off at first)",
    choices: ["on", "off"],
  },
} as const;

const policyHelp = `  none       accepts them
  warn       accepts them, and writes a line to its log (at first)
  enforce    refuses them`;

export const attach: Listed<Command> = {
  summary: "give a topic the subject that its messages must have",
  ...command({
    name: "schema attach",
    arguments: ["TOPIC", "SUBJECT"],
    about: `Ties a topic to a subject of the registry. The topic's policy says what the broker does with messages that have no schema, or another:

${policyHelp}

  danube schema attach /default/orders orders-value --policy enforce`,
    options: {
      policy: { type: "string", value: "POLICY", help: "the policy (default: as it is)", choices: policies },
      ...payloadOption,
      ...registryOptions,
    },
    async run(values, [topic = "", subject = ""]) {
      const config = await withRegistry(values, async (schemas) => {
        const options = { subject, ...changed(await schemas.topicConfig(topic), values, values.policy) };
        await schemas.configureTopic(topic, options);
        const { schemaId, type } = await schemas.latest(subject);
        return { ...options, schemaId, type };
      });
      tell(topic, config, values.json);
      return 0;
    },
  }),
};

export const policy: Listed<Command> = {
  summary: "what becomes of messages without the schema; sets it, too",
  ...command({
    name: "schema policy",
    arguments: ["TOPIC", "[POLICY]"],
    about: `Says what the broker does with messages that do not have the topic's schema, or sets it. POLICY is one of

${policyHelp}

  danube schema policy /default/orders enforce --payload-validation on`,
    options: { ...payloadOption, ...registryOptions },
    async run(values, [topic = "", given]) {
      const wanted = oneOf("POLICY", given, policies);
      const config = await withRegistry(values, async (schemas) => {
        const before = await schemas.topicConfig(topic);
        const options = changed(before, values, wanted);
        if (wanted !== undefined || values["payload-validation"] !== undefined) {
          await schemas.validationPolicy(topic, options);
        }
        const type = before.subject === undefined ? undefined : (await schemas.latest(before.subject)).type;
        return { ...before, ...options, type };
      });
      tell(topic, config, values.json);
      return 0;
    },
  }),
};

function changed(
  { policy, payloadValidation }: TopicSchemaConfig,
  { "payload-validation": validation }: Values<typeof payloadOption>,
  wanted: ValidationPolicy | undefined,
): Pick<TopicSchemaConfig, "policy" | "payloadValidation"> {
  return {
    policy: wanted ?? policy,
    payloadValidation: validation === undefined ? payloadValidation : validation === "on",
  };
}

/** What brokers up to 0.15.1 make of payloads that they validate. */
const limits: { readonly [type in SchemaType]?: string } = {
  avro: "brokers up to 0.15.1 take Avro only as container (danube produce --avro-encoding container)",
  protobuf: "brokers up to 0.15.1 cannot validate Protobuf: sending to the topic fails until --payload-validation off",
};

function tell(topic: string, config: TopicSchemaConfig & { type: SchemaType | undefined }, asJson = false): void {
  const { subject, schemaId, policy, payloadValidation, type } = config;
  const isValidated = payloadValidation && policy !== "none";
  print(
    asJson
      ? toJson({ topic, subject, schemaId, policy, payloadValidation })
      : plain(
          `${topic}: ${subject ?? "no subject"}, policy ${policy}, payloads are ${isValidated ? "" : "not "}validated`,
        ),
  );
  const limit = type && limits[type];
  if (isValidated && limit) {
    printError(`danube: ${limit}`);
  }
}
