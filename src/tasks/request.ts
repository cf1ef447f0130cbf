import type { Message } from "../consumer/message.ts";
import { closedError, DanubeError } from "../errors.ts";
import { checkOptions } from "../lib/check.ts";
import { expireAfter } from "../lib/expiry.ts";
import { onAbort } from "../lib/on-abort.ts";
import { errorText } from "../lib/user-callbacks.ts";
import { checkSendOptions } from "../producer/options.ts";
import type { Producer } from "../producer/producer.ts";
import type { PayloadDecoder } from "../schema/schema.ts";
import { attribute } from "../wire/attributes.ts";
import type { ReplyInbox } from "./reply-inbox.ts";
import type { Reply, RequestOptions } from "./requester.ts";

/** The parts of a requester. */
export interface RequestRoute<T, R> {
  readonly producer: Producer<T>;
  readonly inbox: ReplyInbox;
  readonly replyTopic: string;
  readonly decode: PayloadDecoder<R>["decode"] | undefined;
  readonly closed: AbortSignal;
}

/** See `Requester.request`. */
export async function request<T, R>(
  route: RequestRoute<T, R>,
  payload: T,
  options: RequestOptions = {},
): Promise<Reply<R>> {
  checkOptions("the options of request()", options, ["timeoutMs", "signal", "key", "attributes", "task", "parent"]);
  const { timeoutMs = 30_000, signal, attributes: given } = options;
  checkSendOptions({ timeoutMs, signal, attributes: given });
  const { producer, inbox, replyTopic, closed } = route;
  const { topic } = producer;
  const id = crypto.randomUUID();
  const deadline = Date.now() + timeoutMs;
  const attributes = {
    ...given,
    [attribute.correlation]: id,
    [attribute.replyTo]: replyTopic,
    [attribute.deadline]: String(deadline),
    [attribute.acceptsError]: "1",
  };
  const stops: ((() => void) | undefined)[] = [];
  let stage = "it waited behind other requests";

  async function send(turn: Promise<void> | undefined): Promise<void> {
    if (turn) {
      await turn;
    }
    stage = "no broker has acknowledged the request";
    await producer.send(payload, { ...options, attributes, timeoutMs: Math.max(1, deadline - Date.now()) });
    stage = "the request was published; check that a consumer runs, and calls message.reply()";
  }

  try {
    const reply = await new Promise<Message>((answer, fail) => {
      stops.push(
        onAbort(closed, () => fail(closedError(`the requester of ${topic}`))),
        onAbort(signal, () => fail(new DanubeError("CANCELED", "the request was given up", { cause: signal?.reason }))),
        expireAfter(timeoutMs, () =>
          fail(new DanubeError("TIMEOUT", `no reply from ${topic} within ${timeoutMs} ms: ${stage}`)),
        ),
      );
      send(inbox.add(id, { answer, fail })).catch(fail);
    });
    return replyOf(route, reply);
  } finally {
    for (const stop of stops) {
      stop?.();
    }
    inbox.delete(id);
  }
}

function replyOf<T, R>(
  { producer: { topic }, decode }: RequestRoute<T, R>,
  { attributes, bytes, text, json }: Message,
): Reply<R> {
  if (attribute.error in attributes) {
    throw new DanubeError("HANDLER_FAILED", `the handler of ${topic} has failed: ${attributes[attribute.error]}`);
  }
  try {
    return { payload: decode ? decode(bytes) : (bytes as R), attributes, bytes, text, json };
  } catch (cause) {
    throw new DanubeError(
      "SCHEMA_REJECTED",
      `the reply from ${topic} does not fit "replySchema": ${errorText(cause)}`,
      { cause },
    );
  }
}
