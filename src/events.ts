import type { DanubeError } from "./errors.ts";
import { type ErrorDetails, withDetails } from "./lib/error-details.ts";
import { safeText } from "./lib/safe-text.ts";
import { callAside } from "./lib/user-callbacks.ts";
import type { Generation } from "./wire/generation.ts";

/** The codes of warnings that report a {@link Stall}. */
export type StallCode =
  | "SEND_STALLED"
  | "SEND_QUEUE_GROWING"
  | "RUN_FAILED"
  | "WINDOW_BLOCKED"
  | "ACK_MISSING"
  | "SUBSCRIPTION_SUSPECT"
  | "BACKLOG_SUSPECT";

/** A producer or subscription that makes no progress, or may have lost messages. */
export interface Stall {
  /** The code of the warning that was raised when it began. */
  code: StallCode;
  /** The topic, without the partition. */
  topic: string;
  /** Absent for a producer. */
  subscription?: string;
  /** Human-readable description of the cause and the fix. */
  message: string;
}

/**
 * Something that needs your attention, although the call continues. A client raises each warning once. Only these come
 * back: an outage or a stall, each time that it begins; the number of dead letters, once a minute; and those about one job or task.
 */
export interface WarningEvent {
  /** The kind of event. */
  type: "warning";
  /** What the warning is about. The code is stable. Later versions may add codes. */
  code:
    | "BROKER_ADDRESS"
    | "BROKER_SILENT"
    | "BROKER_UNTRUSTED"
    | "NO_BROKER_ANSWERS"
    | "NOT_CLOSED"
    | "ACCESS_NOT_ENFORCED"
    | "AMBIGUOUS_OWNER"
    | "SCHEMA_DIFFERS"
    | "SCHEMA_BREAKS"
    | "FIELD_LEFT_OUT"
    | "MESSAGE_INVALID"
    | "RETENTION_IGNORED"
    | "CACHE_FAILED"
    | "TOPIC_MISSING"
    | "FROM_IGNORED"
    | "MESSAGE_SET_ASIDE"
    | "ADMIN_FAILED"
    | "DEAD_LETTER_NAME"
    | "DEAD_LETTER_FAILED"
    | "MESSAGES_MISSED"
    | "MESSAGES_DROPPED"
    | "MESSAGES_EXPIRED"
    | "CHECKPOINT_NOT_KEPT"
    | "ATTRIBUTES_FORWARDED"
    | "REQUEST_DROPPED"
    | "REPLIES_BEHIND"
    | "CANCEL_UNCONFIRMED"
    | "JOB_EXPIRED"
    | "SUBSCRIPTION_BEHIND"
    | "SUBSCRIPTION_MISSING"
    | "SUBSCRIPTION_LEFT"
    | "KEY_SHARED_UNRELIABLE"
    | "CLOSE_WAITS"
    | "TOPIC_NOT_RELIABLE"
    | "CONCURRENCY_UNUSED"
    | "STREAM_READS_AHEAD"
    | "DEAD_LETTERED"
    | "TOO_MANY_STREAMS"
    | StallCode;
  /** A text for people, which says what to do. */
  message: string;
}

/** A connection to a broker answered for the first time. */
export interface ConnectedEvent {
  /** The kind of event. */
  type: "connected";
  /** The URL that the client connects to. */
  url: string;
}

/** A connection to a broker failed and was dropped. */
export interface DisconnectedEvent {
  /** The kind of event. */
  type: "disconnected";
  /** The URL that the client was connected to. */
  url: string;
  /** The reason. */
  error: DanubeError;
}

/** The broker that serves a topic was found. */
export interface OwnerFoundEvent {
  /** The kind of event. */
  type: "owner-found";
  /** The topic, or the partition. */
  topic: string;
  /** The URL that the client connects to. */
  url: string;
  /** The URL that the broker has for itself. */
  brokerUrl: string;
}

/** The broker that the client took for a topic's owner does not serve it. */
export interface OwnerLostEvent {
  /** The kind of event. */
  type: "owner-lost";
  /** The topic, or the partition. */
  topic: string;
  /** The URL of that broker. */
  url: string;
  /** The failure that showed it. */
  error: DanubeError;
}

/** A call failed temporarily, and is repeated. */
export interface RetryingEvent {
  /** The kind of event. */
  type: "retrying";
  /** The topic or the partition. For a call to the registry: the subject, or what else the call is about. */
  topic: string;
  /** The failures in a row, this one included. */
  attempt: number;
  /** Milliseconds until the next attempt. */
  delayMs: number;
  /** The reason. */
  error: DanubeError;
}

/** A topic is served again after failures. */
export interface RecoveredEvent {
  /** The kind of event. */
  type: "recovered";
  /** The topic, or the partition. */
  topic: string;
  /** Where it is served now. */
  url: string;
  /** Milliseconds from the first failure. */
  tookMs: number;
}

/** The brokers have another protocol than the client assumed. At first it assumes the newest. */
export interface ProtocolFoundEvent {
  /** The kind of event. */
  type: "protocol-found";
  /** The protocol; see `ConnectOptions.protocol`. */
  protocol: Generation;
  /** The broker that showed it. */
  url: string;
}

/** A subscription gets the messages of a topic or partition from now on. */
export interface AttachedEvent {
  /** The kind of event. */
  type: "attached";
  /** The topic, or the partition. */
  topic: string;
  /** The subscription. */
  subscription: string;
  /** The URL of the broker. */
  url: string;
}

/** Another consumer of the same name gets the messages. This one takes over when that one is gone. */
export interface StandbyEvent {
  /** The kind of event. */
  type: "standby";
  /** The topic, or the partition. */
  topic: string;
  /** The subscription. */
  subscription: string;
}

/** The handler of a message failed, or called `nack()`. */
export interface HandlerFailedEvent {
  /** The kind of event. */
  type: "handler-failed";
  /** The topic, without the partition. */
  topic: string;
  /** The message's id. */
  id: string;
  /** How often the message was given to the program. */
  attempt: number;
  /** Its `cause` is what the handler threw. */
  error: DanubeError;
}

/** A message could not be handled, and was taken care of as the option `deadLetter` of `subscribe` has it. */
export interface DeadLetteredEvent {
  /** The kind of event. */
  type: "dead-lettered";
  /** The topic, without the partition. */
  topic: string;
  /** The message's id. */
  id: string;
  /** Its `cause` is what the last attempt failed with. */
  error: DanubeError;
}

/** A subscription that got nothing more, or not everything, was repaired by the option `admin` of `subscribe`. */
export interface SubscriptionRepairedEvent {
  /** The kind of event. */
  type: "subscription-repaired";
  /** The topic, or the partition. */
  topic: string;
  /** The subscription. */
  subscription: string;
  /**
   * `"renewed"`: it was deleted, and made anew; what is published goes on coming. `"moved"`: another broker serves the topic, and delivers again what the
   * one before has left out.
   */
  how: "renewed" | "moved";
  /** Messages that were published before it had begun anew, and came in another way. */
  late: number;
}

/** An event of a client, passed to `onEvent` and kept in `status().events`. */
export type DanubeEvent =
  | WarningEvent
  | ConnectedEvent
  | DisconnectedEvent
  | OwnerFoundEvent
  | OwnerLostEvent
  | RetryingEvent
  | RecoveredEvent
  | ProtocolFoundEvent
  | AttachedEvent
  | StandbyEvent
  | HandlerFailedEvent
  | DeadLetteredEvent
  | SubscriptionRepairedEvent;

/** What is counted without an event. */
export interface Tally {
  lookups: number;
  transports: number;
  acknowledged: number;
  failed: number;
}

export interface EventLog {
  readonly tally: Tally;
  emit(event: DanubeEvent): void;
  /** Emits a warning. */
  warn(code: WarningEvent["code"], message: string, details?: ErrorDetails): void;
  /** The newest events, oldest first. */
  recent(): DanubeEvent[];
  warnings(): WarningEvent[];
  /** Events of a type so far; of warnings, each that was told. */
  count(type: DanubeEvent["type"]): number;
}

const kept = 100;

/** The warnings that are raised again. The log keeps the latest of each code. */
const recurring: ReadonlySet<WarningEvent["code"]> = new Set([
  "NO_BROKER_ANSWERS",
  "DEAD_LETTERED",
  "CHECKPOINT_NOT_KEPT",
  "CANCEL_UNCONFIRMED",
  "JOB_EXPIRED",
  "SEND_STALLED",
  "SEND_QUEUE_GROWING",
  "RUN_FAILED",
  "WINDOW_BLOCKED",
  "ACK_MISSING",
  "SUBSCRIPTION_SUSPECT",
  "BACKLOG_SUSPECT",
]);

/**
 * Passes events on to the user's listener. Without one, warnings go to the console, since a warning that is not
 * seen is none. A listener that throws does not disturb the client.
 */
export function createEventLog(onEvent: ((event: DanubeEvent) => void) | undefined): EventLog {
  const events: DanubeEvent[] = [];
  const warnings = new Map<string, WarningEvent>();
  const byType = new Map<DanubeEvent["type"], number>();
  // By code, so that many of one kind do not hide another.
  const counts = new Map<string, number>();
  const log: EventLog = {
    tally: { lookups: 0, transports: 0, acknowledged: 0, failed: 0 },
    warn: (code, message, details) =>
      log.emit(withDetails({ type: "warning", code, message: safeText(message) }, details)),
    emit(event) {
      if (event.type === "warning") {
        const { code } = event;
        const recurs = recurring.has(code);
        const key = recurs ? code : `${code} ${event.message}`;
        const count = counts.get(code) ?? 0;
        if (!recurs && (warnings.has(key) || count >= kept)) {
          return;
        }
        warnings.set(key, event);
        counts.set(code, count + 1);
      }
      byType.set(event.type, (byType.get(event.type) ?? 0) + 1);
      if (events.push(event) > kept) {
        events.shift();
      }
      if (!onEvent) {
        if (event.type === "warning") {
          console.warn(`danube: ${event.message}`);
        }
        return;
      }
      callAside(() => onEvent(event), "onEvent failed");
    },
    recent: () => [...events],
    warnings: () => [...warnings.values()],
    count: (type) => byType.get(type) ?? 0,
  };
  return log;
}
