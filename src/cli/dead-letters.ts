import { checkTopic } from "../cluster/names/topic-name.ts";
import { deadLetterSubscription } from "../consumer/dead-letters/letter-topic.ts";
import { replayDeadLetters } from "../entries/main.ts";
import { isDanubeError } from "../errors.ts";
import { shellCommand } from "../lib/shell-command.ts";
import { type Command, type CommandGroup, defineCommand, defineGroup, type WithSummary } from "./command.ts";
import { connectClient, connectionOptions } from "./connection.ts";
import { interruptedExitCode, watchInterrupt } from "./interrupt.ts";
import { cliName } from "./invocation.ts";
import { print, printError } from "./output.ts";
import { withUsageErrors } from "./usage.ts";

const replay: WithSummary<Command> = {
  summary: "republish dead letters to the subscriptions that failed",
  ...defineCommand({
    name: "dead-letters replay",
    arguments: ["DEAD_LETTER_TOPIC"],
    description: `Republish the letters that consumers with the "deadLetter" option have written, and remove them. Each message keeps its payload, key, attributes, schema and ID. Only the subscription that failed handles it again, but other client libraries receive it too.

A letter stays if its subscription is not found, or if its message fails again. The command ends when there has been nothing to replay for 5 s, or after one minute. It exits with 1 if letters remain.

  danube dead-letters replay /default/dead-orders`,
    options: {
      "all-subscriptions": {
        type: "boolean",
        help: "replay each message once to every subscription of its topic (default: only to those that failed)",
      },
      ...connectionOptions,
    },
    async run(values, [topic = ""]) {
      await withUsageErrors(() => checkTopic(topic));
      await using danube = await connectClient(values);
      using interrupt = watchInterrupt();
      const { signal } = interrupt;
      const missing = new Set<string>();
      const outcomes = new Set<string>();
      const result = await replayDeadLetters(danube, topic, {
        allSubscriptions: values["all-subscriptions"],
        signal,
        onLetter({ deadLetter, text }, outcome) {
          outcomes.add(outcome);
          if (outcome === "kept") {
            missing.add(`${deadLetter?.subscription} of ${deadLetter?.topic}`);
          } else if (outcome === "removed") {
            printError(`danube: removed, because it is not a dead letter: ${text()}`);
          }
        },
      }).catch((error) => (isDanubeError(error) && error.code === "CANCELED" ? undefined : Promise.reject(error)));
      print(`${result?.replayed ?? 0} replayed`);
      if (outcomes.size === 1 && outcomes.has("removed")) {
        printError(`danube: ${describeWrongTopic(topic)}`);
      }
      if (!result || signal.aborted) {
        return interruptedExitCode;
      }
      const problems = [
        result.kept > 0 &&
          `${result.kept} kept, because these subscriptions were not found: ${[...missing].join(", ")}; start their consumers and run this again, or pass --all-subscriptions`,
        result.hasFailedAgain && "some failed again; they and newer letters stay for the next run",
        !result.isFinished && "the time limit of one minute was reached; run this again",
      ].filter(Boolean);
      for (const problem of problems) {
        printError(`danube: ${problem}`);
      }
      return problems.length > 0 ? 1 : 0;
    },
  }),
};

/** The original topic is easily passed by mistake, and its messages then seem to have been deleted. */
function describeWrongTopic(topic: string): string {
  const command = shellCommand(`${cliName} subscriptions unsubscribe`, [topic, deadLetterSubscription]);
  return `no message of ${topic} was a dead letter, and its other subscriptions still receive them; if it is not the topic in your consumers' "deadLetter" option, delete the subscription that this command has created: ${command}`;
}

/** The `danube dead-letters` commands. */
export const deadLetters: CommandGroup<Command> = defineGroup(
  "dead-letters",
  "Manage dead letters, which are the messages that a consumer failed to handle.",
  { replay },
);
