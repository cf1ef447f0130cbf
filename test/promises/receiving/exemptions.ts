import type { Cell } from "./disturbances.ts";
import type { Trial } from "./trial.ts";

interface Exemption {
  readonly promises: readonly string[];
  /** A page of the manual, and the words with which it states the limit. */
  readonly manual: readonly [page: string, quote: string];
  appliesTo(cell: Cell, trial: Trial): boolean;
}

const losesKeys = ({ type, dispatch }: Cell) => type === "key-shared" && dispatch === "non-reliable";
const losesUnread = ({ type, dispatch, generation, disturbance }: Cell) =>
  type === "key-shared" &&
  dispatch === "reliable" &&
  generation === "0.15" &&
  ["stop", "signal", "close with parked messages"].includes(disturbance.name);
const hasOnlyFirstMessages = ({ earlier, backlog, partitions }: Cell) => earlier + backlog <= Math.max(1, partitions);

export const exemptions: readonly Exemption[] = [
  {
    promises: ["nothing is lost", "every loss has a warning", "the dropped count is true", "later messages arrive"],
    manual: ["known-issues.md", "a consumer that has left keeps its keys, and their messages are dropped"],
    appliesTo: (cell) => losesKeys(cell) && cell.disturbance.name === "three subscriptions in turn",
  },
  {
    promises: ["later messages arrive"],
    manual: ["known-issues.md", "A restarted process is a new consumer"],
    appliesTo: (cell, { replicas }) => losesKeys(cell) && replicas.length > 1,
  },
  {
    promises: ["later messages arrive"],
    manual: ["known-issues.md", "So is a consumer that is disconnected for 2 s before it knows the dispatch"],
    appliesTo: (cell) => losesKeys(cell) && cell.disturbance.name === "outage" && hasOnlyFirstMessages(cell),
  },
  {
    promises: ["every loss has a warning", "the dropped count is true", "counters add up"],
    manual: ["known-issues.md", "it neither counts nor reports the loss of that first message"],
    appliesTo: (cell, { replicas: [first] }) =>
      cell.token === "only Consume" &&
      cell.dispatch === "non-reliable" &&
      cell.disturbance.abandonsMessages === true &&
      (first?.consumer.subscription.status().received ?? 0) <= Math.max(1, cell.partitions),
  },
  {
    promises: ["every loss has a warning", "the dropped count is true"],
    manual: ["known-issues.md", "a replaced replica that does not know the dispatch interrupts the stream once"],
    appliesTo: ({ disturbance, dispatch, token, generation, earlier }) =>
      disturbance.name === "standby under traffic" &&
      dispatch === "non-reliable" &&
      token === "only Consume" &&
      generation === "0.15" &&
      earlier <= 1,
  },
  {
    promises: ["every loss has a warning"],
    manual: ["known-issues.md", "Without `Produce`, the loss of a topic's very first message is not reported"],
    appliesTo: (cell) => losesUnread(cell) && cell.token === "only Consume" && hasOnlyFirstMessages(cell),
  },
  {
    promises: ["nothing is lost"],
    manual: ["known-issues.md", "Unread messages are reported with `MESSAGES_MISSED`, and are lost on those releases"],
    appliesTo: losesUnread,
  },
];
