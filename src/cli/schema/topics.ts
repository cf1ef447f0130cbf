import type { TopicSchemaConfig, ValidationPolicy } from "../../registry/schemas.ts";
import { type Command, defineCommand, type WithSummary } from "../command.ts";
import type { Values } from "../options.ts";
import { print, toJson } from "../output.ts";
import { toSingleLine } from "../table.ts";
import { parseChoice } from "../usage.ts";
import { registryOptions, withRegistry } from "./registry.ts";

// Commands that configure schema validation for a topic.

const policies: readonly ValidationPolicy[] = ["none", "warn", "enforce"];

const payloadOption = {
  "payload-validation": {
    type: "string",
    value: "MODE",
    help: "whether brokers validate payloads against the schema (default: keep the current setting, which is initially off)",
    choices: ["on", "off"],
  },
} as const;

const policyHelp = `  none       accept the message (default)
  warn       accept the message and log a warning
  enforce    reject the message`;

export const attach: WithSummary<Command> = {
  summary: "attach a subject to a topic",
  ...defineCommand({
    name: "schema attach",
    arguments: ["TOPIC", "SUBJECT"],
    description: `Attach a registry subject to a topic. The topic's validation policy determines how the broker handles a message with a missing or different schema:

${policyHelp}

  danube-js schema attach /default/baskets basket-value --policy enforce`,
    options: {
      policy: {
        type: "string",
        value: "POLICY",
        help: "validation policy (default: keep the current policy)",
        choices: policies,
      },
      ...payloadOption,
      ...registryOptions,
    },
    async run(values, [topic = "", subject = ""]) {
      const config = await withRegistry(values, async (schemas) => {
        const options = { subject, ...mergeSettings(await schemas.topicConfig(topic), values, values.policy) };
        await schemas.configureTopic(topic, options);
        return { ...options, schemaId: (await schemas.latest(subject)).schemaId };
      });
      printConfig(topic, config, values.json);
      return 0;
    },
  }),
};

export const policy: WithSummary<Command> = {
  summary: "show or set the validation policy of a topic",
  ...defineCommand({
    name: "schema policy",
    arguments: ["TOPIC", "[POLICY]"],
    description: `Show or set how the broker handles a message that does not have the topic's schema. POLICY is one of:

${policyHelp}

  danube-js schema policy /default/baskets enforce --payload-validation on`,
    options: { ...payloadOption, ...registryOptions },
    async run(values, [topic = "", policyArg]) {
      const newPolicy = parseChoice("POLICY", policyArg, policies);
      const config = await withRegistry(values, async (schemas) => {
        const current = await schemas.topicConfig(topic);
        const options = mergeSettings(current, values, newPolicy);
        if (newPolicy !== undefined || values["payload-validation"] !== undefined) {
          await schemas.validationPolicy(topic, options);
        }
        return { ...current, ...options };
      });
      printConfig(topic, config, values.json);
      return 0;
    },
  }),
};

function mergeSettings(
  { policy, payloadValidation }: TopicSchemaConfig,
  { "payload-validation": validation }: Values<typeof payloadOption>,
  newPolicy: ValidationPolicy | undefined,
): Pick<TopicSchemaConfig, "policy" | "payloadValidation"> {
  return {
    policy: newPolicy ?? policy,
    payloadValidation: validation === undefined ? payloadValidation : validation === "on",
  };
}

function printConfig(topic: string, config: TopicSchemaConfig, asJson = false): void {
  const { subject, schemaId, policy, payloadValidation } = config;
  const isValidated = payloadValidation && policy !== "none";
  print(
    asJson
      ? toJson({ topic, subject, schemaId, policy, payloadValidation })
      : toSingleLine(
          `${topic}: ${subject ?? "no subject"}, policy ${policy}, payloads are ${isValidated ? "" : "not "}validated`,
        ),
  );
}
