import type { DanubeError } from "../../errors.ts";
import type { DanubeEvent, EventLog } from "../../events.ts";

/**
 * Returns a function that reports the latest failure, from now on, that was retried for a topic or a schema subject.
 */
export function watchRetries(
  events: Pick<EventLog, "recent">,
  topic: string,
  subject: string | undefined,
): () => DanubeError | undefined {
  const previous: DanubeEvent | undefined = events.recent().at(-1);
  const isRelevant = (name: string) => name === topic || name === subject || name.startsWith(`${topic}-part-`);
  return () => {
    const recent = events.recent();
    const newEvents = recent.slice(previous ? recent.indexOf(previous) + 1 : 0);
    return newEvents
      .flatMap((event) => (event.type === "retrying" && isRelevant(event.topic) ? event.error : []))
      .at(-1);
  };
}
