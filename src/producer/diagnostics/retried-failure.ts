import type { DanubeError } from "../../errors.ts";
import type { DanubeEvent, EventLog } from "../../events.ts";

/** Returns a function that reports the latest failure, from now on, that was retried for a topic or a schema subject. */
export function watchRetries(
  events: Pick<EventLog, "recent">,
  topic: string,
  subject: string | undefined,
): () => DanubeError | undefined {
  const previous: DanubeEvent | undefined = events.recent().at(-1);
  const isOwn = (name: string) => name === topic || name === subject || name.startsWith(`${topic}-part-`);
  return () => {
    const recent = events.recent();
    const later = recent.slice(previous ? recent.indexOf(previous) + 1 : 0);
    return later.flatMap((event) => (event.type === "retrying" && isOwn(event.topic) ? event.error : [])).at(-1);
  };
}
