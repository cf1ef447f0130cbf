import { DanubeError } from "../errors.ts";
import type { EventLog } from "../events.ts";
import { detailsOf, withDetails } from "../lib/error-details.ts";
import { now } from "../lib/time.ts";
import type { BrokerTransport, CreateTransport } from "../transport/broker-transport.ts";
import { CallFailure } from "../transport/call-failure.ts";
import type { BrokerTransportOptions } from "../transport/transport-options.ts";

/** A connection while a call is made on it. */
export interface Lease {
  readonly transport: BrokerTransport;
  /** How often the broker has answered: counted, for there is no cheaper clock. */
  readonly answers: number;
  /** Whether calls that are still to come go over it. */
  readonly current: boolean;
  /** The broker answered, be it with an error. */
  answered(): void;
  /** What a failure is to the caller: a certificate that was good and is not is renewed, and waited for as a broker that is away. */
  told(failure: CallFailure): CallFailure;
  /** The call is over. `reason`: what it failed with. `call`: left out where the broker had answered it. */
  done(reason?: unknown, call?: UnansweredCall): void;
}

/** A call without an answer. */
interface UnansweredCall {
  readonly timeoutMs: number;
  /** {@link Lease.answers} when it began. */
  readonly answersBefore: number;
  /** Where the transport does not know for how long it was silent. */
  readonly beganAt: number;
}

/** A stream that stays open. */
export interface LongStream {
  /** There is no room for it: unless the broker has begun with it, it looks for another connection. */
  move(): void;
}

/** A transport to a broker, and what is known of it. */
export interface Connection<T> extends Lease {
  /** Calls to it go over this connection. */
  target: T;
  answers: number;
  current: boolean;
  callsInFlight: number;
  /** The first sweep that found it without a call, unless there was one since. */
  idleSince?: number | undefined;
  readonly streams: Set<LongStream>;
  /** How many calls and streams the broker takes on it at a time, as far as is known. */
  maxStreams?: number | undefined;
  /** Told when the broker says so. */
  onMaxStreams?: () => void;
}

export interface ConnectionOptions {
  createTransport: CreateTransport;
  transportOptions: BrokerTransportOptions;
  events: EventLog;
  /** A connection on which calls that were given up have waited for so many milliseconds in all, and none was answered, is thrown away. */
  silentMs: number;
}

/** What a connection has to do with the others. */
interface Others<T> {
  /** The addresses that have answered once: each is a broker, whatever it says later. */
  proven: Set<string>;
  /** Has calls that are still to come go over another one. */
  replace(connection: Connection<T>): void;
  /** Ends one that was replaced, after its last call. */
  end(connection: Connection<T>): void;
}

/** The times that transports and calls go by differ by as much. */
const soonMs = 500;

export function openConnection<T extends { url: string }>(
  target: T,
  { createTransport, transportOptions, events, silentMs }: ConnectionOptions,
  { proven, replace, end }: Others<T>,
): Connection<T> {
  const { url } = target;
  const transport = createTransport(url, {
    ...transportOptions,
    onMaxStreams(count) {
      connection.maxStreams = count;
      connection.onMaxStreams?.();
    },
  });
  // Where the transport does not know: for how long calls that were given up have waited after so many answers, and until when.
  let answersBefore = 0;
  let waitedMs = 0;
  let waitedUntil = 0;

  /**
   * For how long calls have waited since the broker was heard last. One that was given up says nothing: it may have been asked of a
   * second seed, and answered by the first, or had little time. But where all have little time, none ever tells that it was late.
   */
  function silentFor({ beganAt }: UnansweredCall): number {
    if (transport.silentMs) {
      return transport.silentMs();
    }
    if (connection.answers !== answersBefore) {
      answersBefore = connection.answers;
      waitedMs = 0;
    }
    const at = now();
    waitedMs += at - Math.max(beganAt, waitedUntil);
    waitedUntil = at;
    return waitedMs;
  }

  /** Whether a failure shows that the connection is dead. */
  function isEnd({ kind }: CallFailure, call: UnansweredCall | undefined): boolean {
    if (kind !== "aborted" && kind !== "deadline") {
      return kind !== "refused" && kind !== "reset";
    }
    // The broker may be slow, or not have taken the call yet.
    if (!call || connection.maxStreams === 0) {
      return false;
    }
    if (kind === "aborted") {
      return silentFor(call) >= silentMs;
    }
    // Not one that answers others, or is heard otherwise.
    const isHeard = transport.silentMs && transport.silentMs() + soonMs < call.timeoutMs;
    return !isHeard && connection.answers === call.answersBefore;
  }

  /**
   * Runtimes differ in whether a transport finds its way back after a failure, so a failed one is replaced. Calls
   * that are still on it end by themselves: they may have been luckier. Consumers look whether the connection of their stream is current.
   */
  function failed(failure: CallFailure, call: UnansweredCall | undefined): void {
    const { kind, message } = failure;
    if (connection.current && isEnd(failure, call)) {
      replace(connection);
      if (connection.answers > 0) {
        const error = new DanubeError("UNAVAILABLE", message, { cause: failure });
        events.emit({ type: "disconnected", url, error });
      }
    }
    // A broker that restarts behind a forwarded port is silent too; an address that never was a broker may be wrong.
    if (kind === "silent" && !proven.has(url)) {
      events.warn("BROKER_SILENT", message);
    }
  }

  const connection: Connection<T> = {
    target,
    transport,
    current: true,
    callsInFlight: 0,
    answers: 0,
    streams: new Set(),
    answered() {
      if (connection.answers++ === 0) {
        proven.add(url);
        events.emit({ type: "connected", url });
      }
    },
    told(failure) {
      const { kind, message, cause } = failure;
      if (kind !== "untrusted" || !proven.has(url)) {
        return failure;
      }
      events.warn("BROKER_UNTRUSTED", `${message}; it is waited for`, detailsOf(failure));
      return withDetails(new CallFailure("unreachable", message, { cause }), detailsOf(failure));
    },
    done(reason, call) {
      if (reason instanceof CallFailure) {
        if (reason.kind === "status") {
          connection.answered();
        } else {
          failed(reason, call);
        }
      }
      if (--connection.callsInFlight === 0 && !connection.current) {
        end(connection);
      }
    },
  };
  return connection;
}
