import { checkString } from "../lib/check.ts";
import { withDetails } from "../lib/error-details.ts";

/** What helps where a broker refuses a name that {@link checkTopic} lets through. */
export const nameHint = 'dots and a third "/" need Danube 0.17';

/**
 * Brokers accept more than this (letters of every script) and trip over some of it later, and they take every name with
 * `-part-` in it for a partition. Those before 0.17 refuse dots and more than two parts with the first call, of whatever kind.
 */
export function checkTopic(topic: unknown): asserts topic is string {
  checkString("topic", topic);
  // From 0.17 on, brokers write the dead letters of a partition to a topic called `-part-0-dlq`.
  if (!/^(?!.*-part-(?!\d+-dlq$))(\/(?!\.\.?(\/|$))[\w.-]+){2,}$/.test(topic)) {
    const invalidTopic = topic.slice(0, 200);
    const form = '/namespace/topic, of letters, digits, "_", "-" and ".", without "-part-"';
    const error = new TypeError(`"topic" must be ${form}, not ${JSON.stringify(invalidTopic)}`);
    throw withDetails(error, { options: ["topic"], invalidTopic });
  }
}
