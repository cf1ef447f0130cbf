import type { AcknowledgedMessage, AcknowledgeHook, OnEnd } from "../consumer/hooks.ts";
import { syncResult } from "../lib/user-callbacks.ts";
import type { SendAttemptHook, SentMessage } from "../producer/hooks.ts";
import type { ProducerOptions } from "../producer/options.ts";
import type { Producer } from "../producer/types.ts";
import type { Danube } from "./danube.ts";

/** A client that {@link Telemetry.instrument} has wrapped. */
export interface InstrumentedClient extends Danube {
  /**
   * Wraps a producer that does not come from `createProducer`: that of a lazy producer, of a requester or of replies.
   * Its payloads are opaque, so a wrapper of `send` passes them on, and adds its data to `attributes`.
   */
  instrumentProducer?<T>(producer: Producer<T>, options: Omit<ProducerOptions, "schema">): Producer<T>;
}

/**
 * Instrumentation hooks for `connect({ telemetry })`. Use `openTelemetry()` from `@danube-messaging/client/otel`, or
 * provide a custom implementation.
 */
export interface Telemetry {
  /** Returns an instrumented wrapper around the client. Called once for each `connect` call. */
  instrument(danube: Danube): InstrumentedClient;
  /** Called before each attempt to send a message to a broker, including retries. */
  sending?(message: SentMessage): void;
  /**
   * Called when a consumer acknowledges a message. Returns a callback. The client invokes the callback when the broker
   * responds to the acknowledgment, or when the client stops retrying it.
   */
  acknowledging?(message: AcknowledgedMessage): OnEnd;
}

/** Telemetry options for `connect`. These options are not available in the publish-only entry points. */
export interface TelemetryOptions {
  /**
   * Records traces and metrics. Pass `openTelemetry(api)` from `@danube-messaging/client/otel`. Default: none.
   *
   * Trace attributes never overwrite a message's own. If it already has a trace context, its `send` span links to that.
   * Samplers see the broker of a `send` span only after the first message, and only on a non-partitioned topic.
   */
  telemetry?: Telemetry | undefined;
}

/** The telemetry hooks of one client. An error thrown by a hook is logged, and does not affect the message. */
export interface ClientTelemetry {
  readonly onSendAttempt: SendAttemptHook | undefined;
  readonly onAcknowledge: AcknowledgeHook | undefined;
  /** Returns the instrumented client to pass to the application. */
  instrument(danube: Danube): Danube;
  /** Lets requests and replies be traced like other messages. */
  readonly instrumentProducer: NonNullable<InstrumentedClient["instrumentProducer"]>;
}

export function createClientTelemetry(telemetry: Telemetry): ClientTelemetry {
  let instrumented: InstrumentedClient;
  return {
    onSendAttempt: telemetry.sending && ((message) => logFailure(() => telemetry.sending?.(message))),
    onAcknowledge:
      telemetry.acknowledging &&
      ((message) => {
        const onEnd = logFailure(() => telemetry.acknowledging?.(message));
        return (error) => logFailure(() => (typeof onEnd === "function" ? onEnd(error) : undefined));
      }),
    instrument(danube) {
      instrumented = syncResult(telemetry.instrument(danube));
      return instrumented;
    },
    instrumentProducer: (producer, options) => instrumented.instrumentProducer?.(producer, options) ?? producer,
  };
}

function logFailure<T>(hook: () => T): T | undefined {
  const log = (error: unknown) => console.error("danube: telemetry failed", error);
  try {
    return syncResult(hook(), log);
  } catch (error) {
    log(error);
    return undefined;
  }
}
