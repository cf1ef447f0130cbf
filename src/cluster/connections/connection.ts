import { DanubeError } from "../../errors.ts";
import type { EventLog } from "../../events.ts";
import { detailsOf, withDetails } from "../../lib/error-details.ts";
import { now } from "../../lib/time.ts";
import type { BrokerTransport, CreateTransport } from "../../transport/broker-transport.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import { pacedByResponses } from "../../transport/response-pacing.ts";
import type { BrokerTransportOptions } from "../../transport/transport-options.ts";

/** A call's handle to a pooled connection. */
export interface Lease {
  readonly transport: BrokerTransport;
  /** Number of responses received on the connection. Also serves as a cheap logical clock. */
  readonly answers: number;
  /** Whether new calls use this connection. */
  readonly current: boolean;
  /** Records that the broker responded. Error responses count too. */
  answered(): void;
  /**
   * Treats a certificate failure as transient if this URL has worked before, because the certificate is probably being
   * renewed.
   */
  told(failure: CallFailure): CallFailure;
  /** Releases the lease. `reason` is the call's failure, if any. Omit `call` if the broker responded. */
  done(reason?: unknown, call?: UnansweredCall): void;
}

/** A call that received no response. */
interface UnansweredCall {
  readonly timeoutMs: number;
  /** The value of {@link Lease.answers} when the call started. */
  readonly answersBefore: number;
  /** The call's start time. Only set if the transport does not track the time since it last received data. */
  readonly beganAt: number;
}

/** A long-lived stream on a connection. */
export interface LongStream {
  /** Moves the stream off a connection that is over capacity. Has no effect if the stream is already open. */
  move(): void;
}

/** A transport to a broker, and its state. */
export interface Connection<T> extends Lease {
  /** The target whose calls use this connection. */
  target: T;
  answers: number;
  current: boolean;
  callsInFlight: number;
  /** Time at which a sweep first found the connection idle. Reset by each call. */
  idleSince?: number | undefined;
  readonly streams: Set<LongStream>;
  /** The broker's limit of concurrent calls and streams, if known. */
  maxStreams?: number | undefined;
  /** Called when the broker announces `maxStreams`. */
  onMaxStreams?: () => void;
}

export interface ConnectionOptions {
  createTransport: CreateTransport;
  transportOptions: BrokerTransportOptions;
  events: EventLog;
  /**
   * A connection is discarded once its cancelled calls have waited this many milliseconds in total without any
   * response.
   */
  silentMs: number;
}

/** The parts of the pool that a connection uses. */
interface Others<T> {
  /** Addresses that have responded at least once and are therefore known to be brokers. */
  proven: Set<string>;
  /** Routes future calls over another connection. */
  replace(connection: Connection<T>): void;
  /** Closes a replaced connection. Called when the connection's last call has ended. */
  end(connection: Connection<T>): void;
  /** Whether any connection is making progress with a backlog. */
  isTransferring(): boolean;
}

/**
 * A call with a shorter timeout is a probe that expects to time out, and counts like a cancelled call. Replacing the
 * connection would reopen its streams, and non-reliable topics drop the messages that are published meanwhile.
 */
const probeMs = 2_000;
/** Allowed difference between the timers of a transport and a call, in milliseconds. */
const soonMs = 500;

export function openConnection<T extends { url: string }>(
  target: T,
  { createTransport, transportOptions, events, silentMs }: ConnectionOptions,
  { proven, replace, end, isTransferring }: Others<T>,
): Connection<T> {
  const { url } = target;
  const created = createTransport(url, {
    ...transportOptions,
    onMaxStreams(count) {
      connection.maxStreams = count;
      connection.onMaxStreams?.();
    },
  });
  const transport = created.isTransferring ? created : pacedByResponses(created, url, () => connection.current);
  // Tracks how long cancelled calls have waited since the last response. Only used if the transport has no `silentMs`.
  let answersBefore = 0;
  let waitedMs = 0;
  let waitedUntil = 0;

  /**
   * Returns how long calls have waited since the broker last responded. A single cancelled call does not indicate a
   * dead connection, because another seed may have responded first or the timeout may have been short. The waiting
   * times are summed so that a dead connection is detected even if every call is cancelled before its deadline.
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
    // The broker may be slow, or may not have accepted the call yet.
    if (!call || connection.maxStreams === 0) {
      return false;
    }
    if (kind === "aborted" || call.timeoutMs < Math.min(probeMs, silentMs)) {
      return silentFor(call) >= silentMs;
    }
    // The backlog of another connection on the same link can outlast a short timeout.
    if (call.timeoutMs < silentMs && isTransferring()) {
      return false;
    }
    // The connection is alive if it has responded to other calls or received other data.
    const quietMs = transport.silentMs?.();
    if (quietMs !== undefined && quietMs + soonMs < call.timeoutMs) {
      return false;
    }
    // A call that waited behind a backlog may have seen responses before the connection became silent.
    return (quietMs ?? 0) > soonMs || connection.answers === call.answersBefore;
  }

  /**
   * Handles a failed call. A dead connection is replaced, because not all runtimes reconnect a failed transport. The
   * remaining calls on that connection are left to finish, since they may still succeed. Consumers detect the
   * replacement by checking whether the connection of their stream is still current.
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
    // A broker that is restarting behind a forwarded port also accepts connections without responding, so only warn if
    // the address has never worked.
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
      events.warn("BROKER_UNTRUSTED", `${message}; retrying`, detailsOf(failure));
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
