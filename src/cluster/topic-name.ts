import { checkString } from "../lib/check.ts";
import { withDetails } from "../lib/error-details.ts";

/** The hint for a name that passes {@link checkTopic} but that a broker rejects. */
export const nameHint = 'topic names with dots or a third "/" require Danube 0.17 or later';

/**
 * Brokers accept more than this (letters of any script) but fail on some of it later, and treat every name that
 * contains `-part-` as a partition. In 0.16 and earlier, every call rejects dots and more than two segments.
 */
export function checkTopic(topic: unknown): asserts topic is string {
  checkString("topic", topic);
  // Danube 0.17 or later writes the dead letters of a partition to a topic that ends in `-part-0-dlq`.
  if (!/^(?!.*-part-(?!\d+-dlq$))(\/(?!\.\.?(\/|$))[\w.-]+){2,}$/.test(topic)) {
    const invalidTopic = topic.slice(0, 200);
    const form = '/namespace/topic (letters, digits, "_", "-" and "." only, without "-part-")';
    const error = new TypeError(`"topic" must be ${form}, not ${JSON.stringify(invalidTopic)}`);
    throw withDetails(error, { options: ["topic"], invalidTopic });
  }
}
