// The exports shared by all client entry points. Each entry point adds its `connect` function.

// biome-ignore-start assist/source/organizeImports: grouped by audience
// For applications.
export { DanubeError, isDanubeError } from "../errors.ts";
export { defineTopic } from "../client/define-topic.ts";
export { lazyProducer } from "../client/lazy-producer.ts";
export { registerSchema } from "../client/register-schema.ts";
export { replayDeadLetters } from "../client/replay-dead-letters.ts";
export { cacheIn } from "../producer/cache/external-cache.ts";
export { reliable } from "../cluster/topics/dispatch.ts";
export { json } from "../schema/json/json.ts";
export { bytes, double, int64, text } from "../schema/primitives.ts";
export { ownSchema } from "../schema/custom-schema.ts";

export type { DeadLetter } from "../consumer/dead-letters/attributes.ts";
export type { Message, NackOptions } from "../consumer/message.ts";
export type { PartitionShare, SubscribeOptions } from "../consumer/options.ts";
export type { PayloadDecoder } from "../schema/schema.ts";
export type { SubscriptionType } from "../wire/subscription-type.ts";
export type {
  BatchOptions,
  CloseSubscriptionOptions,
  Explanation,
  Handler,
  HandlerContext,
  ReadOptions,
  RunOptions,
  RunResult,
  StopSubscriptionOptions,
  SubscribedPartition,
  Subscription,
  SubscriptionStatus,
} from "../consumer/subscription.ts";
export type { Danube, DanubeStatus, Health, HealthOptions } from "../client/danube.ts";
export type { CancelOptions } from "../requester/cancel.ts";
export type { ExpiringToken, TokenSource } from "../cluster/auth/credentials.ts";
export type { ConnectionStatus } from "../cluster/connections/connection-pool.ts";
export type { DanubeErrorCode, DanubeErrorOptions, SendOutcome } from "../errors.ts";
export type {
  AttachedEvent,
  ConnectedEvent,
  DanubeEvent,
  DisconnectedEvent,
  DeadLetteredEvent,
  HandlerFailedEvent,
  OwnerFoundEvent,
  OwnerLostEvent,
  RecoveredEvent,
  RetryingEvent,
  StandbyEvent,
  Stall,
  StallCause,
  StallCode,
  WarningEvent,
} from "../events.ts";
export type { Backoff, BackoffOptions } from "../lib/backoff.ts";
export type { ConnectOptions } from "../client/options.ts";
export type { ProducerCache } from "../producer/cache/snapshot.ts";
export type { CacheStore } from "../producer/cache/external-cache.ts";
export type { Access } from "../producer/setup/access.ts";
export type { Dispatch, Intent, ReliableDispatch, ReliableOptions } from "../cluster/topics/dispatch.ts";
export type { BinaryData } from "../schema/primitives.ts";
export type { MessageId, Payload } from "../producer/message.ts";
export type { CloseOptions, Order, ProducerOptions, ProducerSubscription, SendOptions } from "../producer/options.ts";
export type { Producer, ProducerStatus } from "../producer/types.ts";
export type { TopicConsumerOptions, TopicDefinition, TopicOptions, TopicSubscription } from "../client/define-topic.ts";
export type { LazyProducer } from "../client/lazy-producer.ts";
export type { RegisterSchemaOptions } from "../client/register-schema.ts";
export type { ReplayDeadLettersOptions, ReplayDeadLettersResult } from "../client/replay-dead-letters.ts";
export type { Resend } from "../producer/options.ts";
export type { Route, RoutedMessage } from "../producer/routing.ts";
export type { WritableOptions } from "../producer/writable.ts";
export type { JsonOptions } from "../schema/json/json.ts";
export type { Compatibility, RegisteredSchema, Registration } from "../registry/schemas.ts";
export type {
  Register,
  Schema,
  SchemaOptions,
  SchemaType,
  SchemaVersion,
} from "../schema/schema.ts";
export type {
  CheckOptions,
  CheckResult,
  DefinitionOptions,
  RegisterOptions,
  Schemas,
  SchemaVersionSummary,
  SubjectSummary,
  TopicSchemaOptions,
} from "../registry/schemas.ts";
export type { StandardSchema } from "../schema/json/standard/standard-schema.ts";
export type { InstrumentedClient, Telemetry, TelemetryOptions } from "../client/telemetry.ts";
export type { AcknowledgedMessage, OnEnd } from "../consumer/hooks.ts";
export type { Contents } from "../consumer/jobs/payload.ts";
export type { Reply, Requester, RequesterOptions, RequestOptions } from "../requester/types.ts";
export type { ReplyOptions } from "../consumer/message.ts";
export type { Position } from "../admin/seek.ts";
export type { BrokerDiagnosis } from "../cluster/operations/topic-admin.ts";
export type { TopicSchema, TopicSchemaConfig, ValidationOptions, ValidationPolicy } from "../registry/schemas.ts";

// For custom transports.
export { CallFailure } from "../transport/call-failure.ts";
export type { CallFailureOptions, FailureKind } from "../transport/call-failure.ts";
export type {
  TlsOptions,
  TlsSettings,
  TlsSource,
  TransportOptions,
} from "../transport/transport-options.ts";
export type { TransportFactory, TransportName } from "../transport/select-transport.ts";
// biome-ignore-end assist/source/organizeImports: grouped by audience
