/**
 * OpenTelemetry traces and metrics. Requires the application to install `@opentelemetry/api`.
 *
 * @module @danube-messaging/client/otel
 */

export type { InstrumentedClient, Telemetry } from "../client/telemetry.ts";
export type { AcknowledgedMessage, OnEnd } from "../consumer/hooks.ts";
export type * from "../otel/api.ts";
export { type OpenTelemetry, openTelemetry } from "../otel/open-telemetry.ts";
export type { SentMessage } from "../producer/hooks.ts";
