import { createReplayRun, type LetterStep } from "../../client/replay-run.ts";
import { parseTopic } from "../../cluster/names/topic-name.ts";
import { type Command, defineCommand, type WithSummary } from "../command.ts";
import { adminUrlOption, connectClient, connectionOptions } from "../connection.ts";
import { interruptedExitCode, watchInterrupt } from "../interrupt.ts";
import { withLazyAdmin } from "../lazy-admin.ts";
import { UsageError, withUsageErrors } from "../usage.ts";
import { createReport, withSummary } from "./report.ts";
import { takeLetters } from "./take-letters.ts";

export const discard: WithSummary<Command> = {
  summary: "remove dead letters without replaying them",
  ...defineCommand({
    name: "dead-letters discard",
    arguments: ["DEAD_LETTER_TOPIC"],
    description: `Remove dead letters from the "dead-letters" subscription without replaying them. They stay in the topic's log, where other subscriptions still see them.

With --id, the dead letters ahead of the chosen ones move to the end of the topic. The command requires the permissions of a replay, and also ManageTopic and ReadPayload.

  danube-js dead-letters discard /default/dead-orders --id order-17
  danube-js dead-letters discard /default/jobs-dlq --all`,
    options: {
      id: {
        type: "string",
        multiple: true,
        value: "ID",
        help: "discard the dead letters with this ID, as shown by dead-letters list; may be repeated",
      },
      all: { type: "boolean", help: "discard every dead letter that is waiting" },
      ...connectionOptions,
      ...adminUrlOption,
    },
    async run(values, [topic = ""]) {
      await withUsageErrors(() => parseTopic(topic));
      const { id: ids, all = false } = values;
      if (all === (ids !== undefined)) {
        throw new UsageError(all ? "--id cannot be combined with --all" : "missing option: pass --id ID, or --all");
      }
      await using danube = await connectClient(values);
      using interrupt = watchInterrupt();
      const { signal } = interrupt;
      const report = createReport("discarded");
      const run = createReplayRun(danube, { onLetter: report.onLetter });
      const take: LetterStep = (letter) => run.discard(letter, () => report.count(letter));
      const selection = { topic, ids, signal, take, keep: run.keep };
      await withSummary(
        report,
        withLazyAdmin(values, (admin) => takeLetters(danube, admin, selection)).finally(run.close),
      );
      return signal.aborted ? interruptedExitCode : 0;
    },
  }),
};
