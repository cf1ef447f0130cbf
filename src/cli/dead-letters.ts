import { parseTopic } from "../cluster/names/topic-name.ts";
import { deadLetterSubscription } from "../consumer/dead-letters/letter-topic.ts";
import { type ReplayDeadLettersOptions, type ReplayDeadLettersResult, replayDeadLetters } from "../entries/main.ts";
import { isDanubeError } from "../errors.ts";
import { detailsOf } from "../lib/error-details.ts";
import { type Command, type CommandGroup, defineCommand, defineGroup, type WithSummary } from "./command.ts";
import { adminUrlOption, connectClient, connectionOptions } from "./connection.ts";
import { toCliMessage } from "./error-messages.ts";
import { interruptedExitCode, watchInterrupt } from "./interrupt.ts";
import { withLazyAdmin } from "./lazy-admin.ts";
import { print, printError } from "./output.ts";
import { toSingleLine } from "./table.ts";
import { withUsageErrors } from "./usage.ts";

const replay: WithSummary<Command> = {
  summary: "republish dead letters to the subscriptions that failed",
  ...defineCommand({
    name: "dead-letters replay",
    arguments: ["DEAD_LETTER_TOPIC"],
    description: `Republish the dead letters that consumers or brokers have written, and remove them. Each message keeps its payload, key, attributes, schema and ID. Only the subscription that failed handles it again, but other client libraries receive it too.

A dead letter stays if its subscription is not found, if its message fails again, or if its original topic is non-reliable and --consumers-running is not set. The command ends when there has been nothing to replay for 5 s, or after one minute. It exits with 1 if dead letters remain, or if the topic is not a dead-letter topic.

  danube-js dead-letters replay /default/dead-orders
  danube-js dead-letters replay /default/jobs-dlq`,
    options: {
      "all-subscriptions": {
        type: "boolean",
        help: "replay each message once to every subscription of its topic (default: only to those that failed)",
      },
      "consumers-running": {
        type: "boolean",
        help: "also replay to non-reliable topics, which lose the messages unless their consumers are connected",
      },
      "skip-topic-check": {
        type: "boolean",
        help: `replay even if the topic's "dead-letters" subscription is not found, which creates a missing one`,
      },
      ...connectionOptions,
      ...adminUrlOption,
    },
    async run(values, [topic = ""]) {
      await withUsageErrors(() => parseTopic(topic));
      await using danube = await connectClient(values);
      using interrupt = watchInterrupt();
      const { signal } = interrupt;
      const { "all-subscriptions": allSubscriptions, "consumers-running": consumersRunning } = values;
      const { onLetter, printSummary } = createReport(allSubscriptions);
      const options = { allSubscriptions, consumersRunning, signal, onLetter };
      const start = (skipTopicCheck: boolean | undefined) =>
        replayDeadLetters(danube, topic, { ...options, skipTopicCheck });

      // The admin API also knows a subscription that has had no consumer since its topic moved.
      const isListed = async () => {
        const { subscriptions } = await withLazyAdmin(values, ({ topics }) => topics.describe(topic));
        return subscriptions.includes(deadLetterSubscription);
      };

      const result = await start(values["skip-topic-check"])
        .catch(async (error) =>
          detailsOf(error).isTopicUnconfirmed && (await isListed().catch(() => false))
            ? start(true)
            : Promise.reject(error),
        )
        .catch((error) => (isDanubeError(error) && error.code === "CANCELED" ? undefined : Promise.reject(error)))
        .finally(printSummary);
      if (!result || signal.aborted) {
        return interruptedExitCode;
      }
      const problems = describeProblems(result);
      for (const problem of problems) {
        printError(`danube: ${problem}`);
      }
      return problems.length > 0 || result.kept > 0 ? 1 : 0;
    },
  }),
};

/** Counts the outcomes as they happen, because a replay that fails has no result. */
function createReport(allSubscriptions: boolean | undefined) {
  const [replayed, kept] = [new Map<string, number>(), new Map<string, number>()];
  const add = (counts: Map<string, number>, label: string) => counts.set(label, (counts.get(label) ?? 0) + 1);

  const onLetter: ReplayDeadLettersOptions["onLetter"] = ({ deadLetter, text }, outcome, reason) => {
    if (outcome === "replayed") {
      add(replayed, `${allSubscriptions ? "every subscription" : deadLetter?.subscription} of ${deadLetter?.topic}`);
    } else if (outcome === "removed") {
      printError(`danube: removed, because it is not a dead letter: ${text()}`);
    } else if (reason?.code === "TOPIC_NOT_FOUND") {
      // The replay's error states the other reason.
      add(kept, toCliMessage(reason));
    }
  };

  function printSummary(): void {
    for (const [recipient, count] of replayed) {
      print(toSingleLine(`${recipient}: ${count}`));
    }
    print(`${[...replayed.values()].reduce((sum, count) => sum + count, 0)} replayed`);
    for (const [reason, count] of kept) {
      printError(`danube: ${count} kept: ${reason}`);
    }
  }

  return { onLetter, printSummary };
}

function describeProblems({ hasFailedAgain, isFinished }: ReplayDeadLettersResult): string[] {
  return [
    hasFailedAgain && "some failed again; they and newer dead letters stay for the next run",
    !isFinished && "the time limit of one minute was reached; run this again",
  ].filter((problem) => problem !== false);
}

/** The `danube-js dead-letters` commands. */
export const deadLetters: CommandGroup<Command> = defineGroup(
  "dead-letters",
  "Manage dead letters, which are the messages that a consumer failed to handle.",
  { replay },
);
