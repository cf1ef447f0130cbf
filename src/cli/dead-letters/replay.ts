import type { Danube } from "../../client/danube.ts";
import { createReplayRun, type ReplayRunOptions } from "../../client/replay-run.ts";
import { parseTopic } from "../../cluster/names/topic-name.ts";
import { deadLetterSubscription } from "../../consumer/dead-letters/letter-topic.ts";
import { type ReplayDeadLettersResult, replayDeadLetters } from "../../entries/main.ts";
import { detailsOf } from "../../lib/error-details.ts";
import { type Command, defineCommand, type WithSummary } from "../command.ts";
import { adminUrlOption, connectClient, connectionOptions } from "../connection.ts";
import { interruptedExitCode, watchInterrupt } from "../interrupt.ts";
import { withLazyAdmin } from "../lazy-admin.ts";
import type { Values } from "../options.ts";
import { printError } from "../output.ts";
import { withUsageErrors } from "../usage.ts";
import { isKnownEmpty } from "./known-empty.ts";
import { createReport, withSummary } from "./report.ts";
import { takeLetters } from "./take-letters.ts";

const replayOptions = {
  id: {
    type: "string",
    multiple: true,
    value: "ID",
    help: "replay only the dead letters with this ID, as shown by dead-letters list; may be repeated",
  },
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
} as const;

interface Replay {
  readonly danube: Danube;
  readonly values: Values<typeof replayOptions>;
  readonly topic: string;
  readonly options: ReplayRunOptions;
  readonly signal: AbortSignal;
}

const finished: ReplayDeadLettersResult = { replayed: 0, kept: 0, hasFailedAgain: false, isFinished: true };

export const replay: WithSummary<Command> = {
  summary: "republish dead letters to the subscriptions that failed",
  ...defineCommand({
    name: "dead-letters replay",
    arguments: ["DEAD_LETTER_TOPIC"],
    description: `Republish the dead letters that consumers or brokers have written, and remove them. Each message keeps its payload, key, attributes, schema and ID. Only the subscription that failed handles it again, but other client libraries receive it too.

A dead letter stays if its subscription is not found, if its message fails again, or if its original topic is non-reliable and --consumers-running is not set. The command ends when there has been nothing to replay for 5 s, or after one minute. It exits with 1 if dead letters remain, or if the topic is not a dead-letter topic.

With --id, the dead letters ahead of the chosen ones move to the end of the topic. The command then has no time limit, does not wait for the messages to be handled, and also requires the permissions ManageTopic and ReadPayload.

  danube-js dead-letters replay /default/dead-orders
  danube-js dead-letters replay /default/dead-orders --id order-17
  danube-js dead-letters replay /default/jobs-dlq`,
    options: replayOptions,
    async run(values, [topic = ""]) {
      await withUsageErrors(() => parseTopic(topic));
      await using danube = await connectClient(values);
      using interrupt = watchInterrupt();
      const { signal } = interrupt;
      const { "all-subscriptions": allSubscriptions, "consumers-running": consumersRunning } = values;
      const report = createReport("replayed", allSubscriptions);
      const options = { allSubscriptions, consumersRunning, onLetter: report.onLetter };
      const start = values.id ? replayChosen : replayAll;
      const result = await withSummary(report, start({ danube, values, topic, options, signal }));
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

async function replayAll({ danube, values, topic, options, signal }: Replay): Promise<ReplayDeadLettersResult> {
  if (await isKnownEmpty(danube, topic, signal)) {
    return finished;
  }
  const start = (skipTopicCheck: boolean | undefined) =>
    replayDeadLetters(danube, topic, { ...options, signal, skipTopicCheck });

  // The admin API also knows a subscription that has had no consumer since its topic moved.
  const isListed = async () => {
    const { subscriptions } = await withLazyAdmin(values, ({ topics }) => topics.describe(topic));
    return subscriptions.includes(deadLetterSubscription);
  };

  return start(values["skip-topic-check"]).catch(async (error) =>
    detailsOf(error).isTopicUnconfirmed && (await isListed().catch(() => false)) ? start(true) : Promise.reject(error),
  );
}

async function replayChosen({ danube, values, topic, options, signal }: Replay): Promise<ReplayDeadLettersResult> {
  const run = createReplayRun(danube, options);
  const selection = { topic, ids: values.id, signal, take: run.replay, keep: run.keep };
  await withLazyAdmin(values, (admin) => takeLetters(danube, admin, selection)).finally(run.close);
  return { ...finished, ...run.finish() };
}

function describeProblems({ hasFailedAgain, isFinished }: ReplayDeadLettersResult): string[] {
  return [
    hasFailedAgain && "some failed again; they and newer dead letters stay for the next run",
    !isFinished && "the time limit of one minute was reached; run this again",
  ].filter((problem) => problem !== false);
}
