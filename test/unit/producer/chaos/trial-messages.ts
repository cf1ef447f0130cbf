import type { DanubeError, MessageId, Producer } from "../../../../src/entries/main.ts";
import type { Random } from "../../support/random.ts";
import type { SentMessage } from "../../support/simulated-brokers.ts";
import type { VirtualTime } from "../../support/virtual-time.ts";

/** A message and its history. Times are values of a logical clock, not milliseconds. */
export interface Sent {
  /** Zero-based index of the `send` call. */
  readonly n: number;
  readonly text: string;
  readonly key: string | undefined;
  readonly attributes: Readonly<Record<string, string>>;
  /** Whether the producer queued the message. */
  taken: boolean;
  state: "pending" | "resolved" | "rejected";
  settledAt: number;
  id: MessageId | undefined;
  error: DanubeError | undefined;
  /** The logical times at which a broker accepted the message. */
  readonly accepted: number[];
  /** The topic or partition that accepted the message. */
  topic: string | undefined;
}

export interface TrialMessages {
  /** Indexed by `n`. */
  readonly sent: readonly Sent[];
  /** Sends a random message. If `wild` is false, the send has no abort signal or custom timeout. */
  send(producer: Producer, wild?: boolean): void;
  /** Records that a broker accepted a message. */
  accepted(message: SentMessage): void;
  pending(): Sent[];
}

export interface TrialMessagesOptions {
  random: Random;
  time: VirtualTime;
  limits: { maxQueuedMessages: number; maxQueuedBytes: number };
  /** The default send timeout, and how much later than its timeout a send may settle. */
  sendTimeoutMs: number;
  slackMs: number;
  /** The queue size that the client reports. */
  queued(): { messages: number; bytes: number };
  note(line: string): void;
  complain(what: string): void;
}

/** Sends and tracks messages, and reports violations as soon as they are detectable. */
export function trialMessages(options: TrialMessagesOptions): TrialMessages {
  const { random, time, limits, sendTimeoutMs, slackMs, queued, note, complain } = options;
  const sent: Sent[] = [];
  let moment = 0;

  function invent(): Sent {
    const n = sent.length;
    const filler = "x".repeat(random.below(random.below(10) === 0 ? 1_000 : 100));
    const attributes: Record<string, string> = random.below(3) === 0 ? { n: String(n) } : {};
    const key = random.pick([undefined, undefined, "", "a", "b", "c"]);
    const yet = { taken: false, state: "pending", settledAt: 0, id: undefined, error: undefined } as const;
    return { n, text: `${n}:${filler}`, key, attributes, ...yet, accepted: [], topic: undefined };
  }

  function randomSignal(message: Sent): AbortSignal | undefined {
    if (random.below(5) > 0) {
      return undefined;
    }
    const controller = new AbortController();
    const ms = random.below(70) - 7;
    if (ms < 0) {
      controller.abort();
      return controller.signal;
    }
    const check = () => message.state === "pending" && complain(`#${message.n} is still pending after abort`);
    time.later(() => {
      controller.abort();
      time.later(check, 0);
    }, ms);
    return controller.signal;
  }

  function watch(message: Sent, result: Promise<MessageId>, due: number): void {
    const settle = (state: Sent["state"], outcome: { id?: MessageId; error?: DanubeError }) => {
      Object.assign(message, { state, settledAt: ++moment, ...outcome });
      note(`  ${state} #${message.n} ${message.error?.code ?? ""} ${message.error?.outcome ?? ""}`);
      if (Date.now() > due) {
        complain(`#${message.n} settled ${Date.now() - due} ms after its deadline`);
      }
    };
    result.then(
      (id) => settle("resolved", { id }),
      (error: DanubeError) => settle("rejected", { error }),
    );
  }

  return {
    sent,
    send(producer, wild = true) {
      const message = invent();
      const { n, text, key, attributes } = message;
      sent.push(message);
      const before = queued();
      const timeoutMs = wild && random.below(4) === 0 ? 1 + random.below(60) : undefined;
      const signal = wild ? randomSignal(message) : undefined;
      const given = { payload: new TextEncoder().encode(text), attributes: { ...attributes } };
      const result = producer.send(given.payload, { key, attributes: given.attributes, timeoutMs, signal });
      // Mutating the arguments after send() must not affect the message.
      given.payload.fill(0);
      given.attributes["late"] = "yes";

      message.taken = queued().messages > before.messages;
      const what = `key ${key}, ${text.length} bytes, timeoutMs ${timeoutMs}`;
      note(`send #${n} ${what}, ${message.taken ? "queued" : "rejected"}`);
      watch(message, result, Date.now() + (timeoutMs ?? sendTimeoutMs) + slackMs);
      result.catch(({ code }: DanubeError) => {
        // 1,000 bytes exceeds the maximum message size.
        const full = before.messages >= limits.maxQueuedMessages || before.bytes + 1_000 > limits.maxQueuedBytes;
        if (code === "QUEUE_FULL" && !full) {
          complain(
            `#${n} failed with QUEUE_FULL with only ${before.messages} messages, ${before.bytes} bytes in the queue`,
          );
        }
      });
    },
    accepted({ msgId, payload, attributes, routingKey }) {
      const text = new TextDecoder().decode(payload);
      const message = sent[Number.parseInt(text, 10)];
      note(`  accepted #${message?.n}`);
      if (!message || text !== message.text || routingKey !== message.key || !same(attributes, message.attributes)) {
        complain(`the broker received #${message?.n} with different content`);
        return;
      }
      message.topic ??= msgId.topicName;
      if (message.topic !== msgId.topicName) {
        complain(`#${message.n} was sent to ${message.topic} and to ${msgId.topicName}`);
      }
      message.accepted.push(++moment);
    },
    pending: () => sent.filter(({ state }) => state === "pending"),
  };
}

function same(a: Readonly<Record<string, string>>, b: Readonly<Record<string, string>>): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
