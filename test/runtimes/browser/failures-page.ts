// A page that publishes on request and reports the result.
import { connect, type DanubeError, type ProducerOptions } from "@danube-messaging/client";

export interface PublishResult {
  sent?: number;
  code?: string;
  outcome?: string;
  /** The messages of the error and of its cause. */
  words: string;
  warnings: string[];
}

export interface PublishJob extends Pick<ProducerOptions, "topic" | "order" | "maxInFlight"> {
  url: string;
  texts?: string[];
  /** Applies to producer creation and to each send. */
  timeoutMs?: number;
}

declare global {
  /** Publishes all strings concurrently. */
  var publish: (job: PublishJob) => Promise<PublishResult>;
}

globalThis.publish = async ({ url, texts = [], timeoutMs = 2_000, ...producer }) => {
  const warnings: string[] = [];
  const danube = connect({
    brokers: url,
    onEvent: (event) => event.type === "warning" && warnings.push(`${event.code}: ${event.message}`),
  });
  try {
    const { send } = await danube.createProducer({ ...producer, createTimeoutMs: timeoutMs });
    const ids = await Promise.all(texts.map((text) => send(text, { timeoutMs })));
    return { sent: new Set(ids.map(({ sequence }) => sequence)).size, words: "", warnings };
  } catch (reason) {
    const { code, outcome, message, cause } = reason as DanubeError;
    return {
      code,
      outcome,
      words: [message, (cause as Error | undefined)?.message].join(" | "),
      warnings,
    } as PublishResult;
  } finally {
    await danube.close({ timeoutMs: 0 });
  }
};
