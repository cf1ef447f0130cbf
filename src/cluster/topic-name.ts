import { checkString } from "../lib/check.ts";
import { withDetails } from "../lib/error-details.ts";

/** The hint for a name that passes {@link checkTopic} but that a broker rejects. */
export const nameHint = 'topic names with dots or a third "/" require Danube 0.17 or later';

/**
 * Validates a topic name, more strictly than brokers do. They accept letters of any script but fail on some of them
 * later, and treat every name that contains `-part-` as a partition. Danube 0.16 and earlier also reject dots and more
 * than two segments in every call.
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
