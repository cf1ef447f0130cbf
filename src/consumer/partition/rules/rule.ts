import type { Owner } from "../../../cluster/ownership.ts";
import type { DanubeError } from "../../../errors.ts";
import type { DeliveredMessage } from "../../../wire/delivered-message.ts";
import type { Delivery } from "../../delivery.ts";
import type { ConsumerStream } from "../consumer-stream.ts";
import type { Ledger } from "../ledger.ts";
import type { JoinCalls, SessionView, Suspicion } from "../ports.ts";
import type { Contest } from "../standby.ts";

export type Attach = (calls: JoinCalls, signal: AbortSignal) => Promise<ConsumerStream>;

/** For how long a possible loss stays among the stalls. Nothing that happens later can clear it. */
export const lossReportedMs = 300_000;

/** The client's remedy for one fault of brokers. A session works without any. */
export interface Rule {
  /** What the fault may have done to the session, for as long as that is worth reporting. */
  readonly suspicion?: Suspicion | undefined;
  /** The name to subscribe as. */
  name?(given: string): string;
  /** Gets the session its stream, by `attach`. For one rule only. */
  attach?(session: SessionView, attach: Attach, signal: AbortSignal): Promise<ConsumerStream>;
  /** Rejects to prevent the Subscribe. For one rule only. */
  beforeSubscribe?(session: SessionView, owner: Owner, signal: AbortSignal): Promise<void>;
  /** Resolves with whether it has stood by in place of the session. For one rule only. */
  standBy?(session: SessionView, contest: Contest): Promise<boolean>;
  onRetry?(session: SessionView, error: DanubeError): void;
  onOpen?(session: SessionView): void;
  /** The broker had the consumer at that time. */
  onAlive?(at: number): void;
  /** Before the ledger gets the message, which `"skip"` prevents. */
  onMessage?(session: SessionView, message: DeliveredMessage): "skip" | undefined;
  /** `isExpiring`: the time of a message is nearly over, and was not extended. */
  onTick?(session: SessionView, isExpiring: boolean): void;
  holdsAck?(delivery: Delivery, ledger: Ledger): boolean;
  leave?(session: SessionView): Promise<void>;
  /** After the end of the stream. */
  close?(session: SessionView): Promise<void>;
}
