import type { EventLog } from "../events.ts";
import { withArgumentChecks } from "../lib/arguments.ts";
import { describe } from "../lib/check.ts";
import type { InternalProducer } from "../producer/internal.ts";
import type { ClientScope } from "../producer/lazy/client-scope.ts";
import type { ProducerOptions } from "../producer/options.ts";
import { schemasSignatures } from "../registry/schema-calls.ts";
import type { Danube } from "./danube.ts";
import type { ClientSetup } from "./setup.ts";
import { clientSignatures } from "./signatures.ts";

/** A registered symbol, because frameworks bundle the package more than once and share a client between the copies. */
const internalsKey: unique symbol = Symbol.for("@danube-messaging/client/internals");

/** What `lazyProducer` and similar exports need from a client. They are functions, so that bundlers can omit them. */
export interface ClientInternals {
  readonly options: { createTimeoutMs: number; sendTimeoutMs: number; maxMessageBytes: number };
  readonly warn: EventLog["warn"];
  /** Returns the caller's scope. In a Worker, throws outside a request and after `close()`. */
  currentScope(): ClientScope;
  /** Returns the caller's scope, if it has used the client. */
  findScope(): ClientScope | undefined;
  /** Creates the producer behind a lazy producer, in the caller's scope. */
  createForLazyProducer<T>(options: ProducerOptions<T>): Promise<InternalProducer<T>>;
}

/** Returns the client for the application: with its internals, and wrapped by its telemetry. */
export function exposeClient(
  danube: Danube,
  { options, state, telemetry }: ClientSetup,
  methods: Omit<ClientInternals, "options" | "warn">,
): Danube {
  // Logging a client prints its internals, and the other options include its secrets.
  const { createTimeoutMs, sendTimeoutMs, maxMessageBytes } = options;
  const limits = { createTimeoutMs, sendTimeoutMs, maxMessageBytes };
  const internals: ClientInternals = {
    ...methods,
    options: limits,
    warn: state.events.warn,
  };
  const schemas = withArgumentChecks(danube.schemas, schemasSignatures);
  const client = { ...withArgumentChecks(danube, clientSignatures), schemas, [internalsKey]: internals };
  const exposed = telemetry ? telemetry.instrument(client) : client;
  // A telemetry wrapper may list the public methods instead of copying the client.
  Reflect.set(exposed, internalsKey, internals);
  return exposed;
}

export function internalsOf(danube: Danube): ClientInternals {
  const internals = (Object(danube) as { [internalsKey]?: ClientInternals })[internalsKey];
  if (!internals) {
    throw new TypeError(
      `"danube" must be a client from connect(), or a copy such as { ...danube }; received ${describe(danube)}`,
    );
  }
  return internals;
}
