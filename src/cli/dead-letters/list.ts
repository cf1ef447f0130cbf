import { parseTopic, partitionIndexOf, withoutPartition } from "../../cluster/names/topic-name.ts";
import { type Command, defineCommand, type WithSummary } from "../command.ts";
import { adminUrlOption, connectClient, connectionOptions } from "../connection.ts";
import { withLazyAdmin } from "../lazy-admin.ts";
import { print } from "../output.ts";
import { formatTable } from "../table.ts";
import { withUsageErrors } from "../usage.ts";
import { distinctLetters, readBacklogs, type WaitingLetter } from "./waiting-letters.ts";

export const list: WithSummary<Command> = {
  summary: "show the dead letters that are waiting",
  ...defineCommand({
    name: "dead-letters list",
    arguments: ["DEAD_LETTER_TOPIC"],
    description: `Show the dead letters that have not been replayed or discarded, oldest first, with their ID, time, origin and reason. It changes nothing, and requires the permissions Lookup, ManageTopic and ReadPayload.

  danube-js dead-letters list /default/dead-orders
  danube-js dead-letters list /default/jobs-dlq --json`,
    options: {
      json: { type: "boolean", help: "print one JSON object per dead letter and line" },
      ...connectionOptions,
      ...adminUrlOption,
    },
    async run(values, [topic = ""]) {
      await withUsageErrors(() => parseTopic(topic));
      await using danube = await connectClient(values);
      const letters = distinctLetters(await withLazyAdmin(values, (admin) => readBacklogs(danube, admin, topic)));
      if (values.json) {
        for (const letter of letters) {
          print(toJsonLine(letter));
        }
      } else {
        print(letters.length > 0 ? toTable(letters) : "no dead letters");
      }
      return 0;
    },
  }),
};

const timeOf = ({ first }: WaitingLetter): string => new Date(first.time).toISOString();

function toJsonLine(letter: WaitingLetter): string {
  const { id, origin, subscription, reason } = letter;
  const [topic, partition] = [withoutPartition(origin), partitionIndexOf(origin)];
  return JSON.stringify({ id, time: timeOf(letter), topic, partition, subscription, reason });
}

function toTable(letters: readonly WaitingLetter[]): string {
  const rows = letters.map((each) => [each.id, timeOf(each), each.origin, each.subscription, each.reason ?? ""]);
  // A wrapped ID could not be copied.
  return formatTable(["ID", "TIME", "TOPIC", "SUBSCRIPTION", "REASON"], rows, Number.POSITIVE_INFINITY);
}
