import type { AcknowledgedMessage, AcknowledgeHook, OnEnd } from "../consumer/hooks.ts";
import type { SendAttemptHook, SentMessage } from "../producer/hooks.ts";
import type { CreateProducer } from "../producer/producer.ts";
import type { Danube } from "./danube.ts";

/** What watches a client, for `connect({ telemetry })`: `openTelemetry()` of `@danube-messaging/client/otel`, or your own. */
export interface Telemetry {
  /** Gives a client that does what this one does, and tells about it. It is called once for each `connect`. */
  instrument(danube: Danube): Danube;
  /** Called when a message goes to a broker: more than once for one that has to be sent again. */
  sending?(message: SentMessage): void;
  /** Called when a message is acknowledged. What it gives is called when the broker has answered, or the client has given up. */
  acknowledging?(message: AcknowledgedMessage): OnEnd;
}

/** An option of `connect`, beside `ConnectOptions`, except in the publish-only entry points. */
export interface TelemetryOptions {
  /** Watches the client, for traces and metrics: `openTelemetry()` of `@danube-messaging/client/otel`. Default: none. */
  telemetry?: Telemetry | undefined;
}

/** The telemetry of one client. A hook that throws is logged, and does not affect the message. */
export interface ClientTelemetry {
  readonly onSendAttempt: SendAttemptHook | undefined;
  readonly onAcknowledge: AcknowledgeHook | undefined;
  /** Returns the client that the application gets. */
  instrument(danube: Danube): Danube;
  /** `createProducer` of that client, so that requests and replies are traced like other messages. */
  readonly createProducer: CreateProducer;
}

export function createClientTelemetry(telemetry: Telemetry): ClientTelemetry {
  let instrumented: Danube;
  return {
    onSendAttempt: telemetry.sending && ((message) => logFailure(() => telemetry.sending?.(message))),
    onAcknowledge:
      telemetry.acknowledging &&
      ((message) => {
        const onEnd = logFailure(() => telemetry.acknowledging?.(message));
        return (error) => logFailure(() => onEnd?.(error));
      }),
    instrument(danube) {
      instrumented = telemetry.instrument(danube);
      return instrumented;
    },
    createProducer: ((options) => instrumented.createProducer(options as never)) as CreateProducer,
  };
}

function logFailure<T>(hook: () => T): T | undefined {
  try {
    return hook();
  } catch (error) {
    console.error("danube: telemetry failed", error);
    return undefined;
  }
}
