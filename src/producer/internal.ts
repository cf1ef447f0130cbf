import type { CapturedPayload } from "./capture-payload.ts";
import type { ProducerOptions } from "./options.ts";
import type { Producer } from "./types.ts";

/** What a producer sends, if the client created it for itself. The application cannot recreate such a producer. */
export type Purpose = "requests" | "replies" | "dead letters";

/** A payload that may have waited since the application's call. */
export interface OutgoingPayload<T> extends Pick<CapturedPayload<T>, "payload" | "bytes"> {
  /** How much of the send's timeout has already passed. */
  readonly waitedMs?: number;
}

/** The producer behind a lazy producer, a requester or replies. */
export type InternalProducer<T> = Producer<OutgoingPayload<T>>;

export type CreateInternalProducer = <T>(options: ProducerOptions<T>, purpose: Purpose) => Promise<InternalProducer<T>>;
