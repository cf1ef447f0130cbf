import { type Danube, type HandlerContext, isDanubeError, type Message } from "@danube-messaging/client";
import { type CustomTransportStrategy, type MessageHandler, Server } from "@nestjs/microservices";
import { throwError } from "rxjs";
import { type CommonOptions, type DanubeHealth, type Outcome, outcomeAttribute, topicOf } from "./common.ts";
import { Connection, Listeners } from "./connection.ts";
import { DanubeContext } from "./context.ts";
import { type DanubeHandlerOptions, optionsOf } from "./handler-options.ts";
import { collect, isRequest, replyWith } from "./outcome.ts";

/** The options of `connect`, and: */
export interface DanubeServerOptions extends CommonOptions {
  /** The name of the service. Its replicas share the messages. */
  subscription: string;
  /** For all handlers. */
  consumer?: DanubeHandlerOptions | undefined;
}

/** `listening`: brokers respond. `close`: they no longer do, or the server was closed. `error`: an outage, or a pattern has stopped. */
type Events = { listening: () => void; close: () => void; error: (error: unknown) => void };

/** A pattern that failed events have stopped is resumed after this time, which doubles while they keep failing. */
const firstResumeMs = 5_000;
const maxResumeMs = 60_000;

/** The wildcards of NATS, MQTT, RabbitMQ and Redis. */
const wildcard = /\*|(^|[./])[#+>]($|[./])/;

const plainJson = {
  decode(bytes: Uint8Array): unknown {
    try {
      return JSON.parse(new TextDecoder().decode(bytes));
    } catch {
      // The runtime's error quotes the payload.
      throw new SyntaxError("invalid JSON");
    }
  },
};

/** The `strategy` of a microservice. */
export class DanubeServer extends Server<Events> implements CustomTransportStrategy {
  /** For `@EventPattern(pattern, DanubeServer.transport)`, in applications with several transports. */
  static readonly transport: symbol = Symbol("Danube");
  override transportId: symbol = DanubeServer.transport;
  override readonly propagatesEventHandlerErrors: boolean = true;
  readonly #options: Omit<CommonOptions, "namespace">;
  readonly #namespace: string | undefined;
  readonly #defaults: DanubeHandlerOptions & { subscription: string };
  /** Why a topic is not read, by topic. */
  readonly #failures = new Map<string, string>();
  readonly #listeners = new Listeners();
  readonly #resumeTimers = new Set<ReturnType<typeof setTimeout>>();
  #connection: Connection;

  constructor({ subscription, consumer, namespace, ...options }: DanubeServerOptions) {
    super();
    this.#options = { onEvent: (event) => event.type === "warning" && this.logger.warn(event.message), ...options };
    this.#namespace = namespace;
    this.#defaults = { subscription, schema: plainJson, create: { dispatch: "reliable" }, ...consumer };
    this.#connection = this.#connect();
  }

  #connect(): Connection {
    this.#failures.clear();
    return new Connection(this.#options, this._status$, this.#listeners, "listening");
  }

  override addHandler(...[pattern, ...rest]: Parameters<Server["addHandler"]>): void {
    // The strategy of a closed application is given to a new one, as in end-to-end tests.
    if (this.#connection.isClosed) {
      this.messageHandlers.clear();
      this.#connection = this.#connect();
    }
    if (pattern instanceof RegExp || (typeof pattern === "string" && wildcard.test(pattern))) {
      this.logger.warn(
        `the pattern ${pattern} looks like a wildcard, but Danube has none: add a handler for each pattern`,
      );
    }
    super.addHandler(pattern, ...rest);
  }

  async listen(callback: (error?: unknown) => void): Promise<void> {
    if (this.#connection.isClosed) {
      this.#connection = this.#connect();
    }
    try {
      const routes = new Map<string, string>();
      for (const [route, handler] of this.messageHandlers) {
        const topic = topicOf(route, this.#namespace);
        if (routes.has(topic)) {
          throw new TypeError(`the patterns ${routes.get(topic)} and ${route} are both the topic ${topic}`);
        }
        if (topic.endsWith("/")) {
          throw new TypeError(`the pattern ${route} has no letter or digit, so no topic can be named after it`);
        }
        // Before any pattern is read.
        optionsOf(route, handler);
        routes.set(topic, route);
      }
      // In order, since brokers refuse a new topic whose name another one begins with.
      for (const topic of [...routes.keys()].sort()) {
        await this.#read(topic, routes.get(topic) as string);
      }
    } catch (error) {
      await this.close();
      return callback(error);
    }
    this.#connection.onResponse();
    this.#connection.watch();
    callback();
  }

  /** Waits for the handlers, 20 s at most. */
  async close(): Promise<void> {
    this.#resumeTimers.forEach(clearTimeout);
    this.#resumeTimers.clear();
    await this.#connection.close();
  }

  /** For `HealthCheckService.check`. */
  health(probe: "ready" | "live" = "ready", key: string = "danube"): DanubeHealth {
    const health = this.#connection.danube.health();
    const status = health[probe] && this.#failures.size === 0 ? "up" : "down";
    return { [key]: { status, reasons: [...this.#failures.values(), ...health.reasons] } };
  }

  on<K extends keyof Events>(event: K, listener: Events[K]): void {
    this.#listeners.add(event, listener);
  }

  unwrap<T = Danube>(): T {
    return this.#connection.danube as T;
  }

  async #read(topic: string, route: string): Promise<void> {
    const connection = this.#connection;
    const handler = this.messageHandlers.get(route) as MessageHandler;
    // The caller of a request decides whether to ask again.
    const ofRequests = handler.isEventHandler ? {} : ({ concurrency: 10, order: "none", retries: 0 } as const);
    const all = { ...this.#defaults, ...ofRequests, ...optionsOf(route, handler) };
    const { concurrency, order, retries, handlerTimeoutMs, ...options } = all;
    const { run } = await connection.danube.subscribe({ ...options, topic });
    let resumeMs = firstResumeMs;

    const handle = async (message: Message<unknown>, context: HandlerContext) => {
      await this.#handle(handler, new DanubeContext([message, context, route]), options.replies !== false);
      this.#failures.delete(topic);
      resumeMs = firstResumeMs;
    };
    const start = async () => {
      try {
        await run(handle, { concurrency, order, retries, handlerTimeoutMs });
      } catch (error) {
        this.#onStopped(topic, error as Error);
        if (isDanubeError(error) && error.code === "HANDLER_FAILED" && !connection.isClosed) {
          this.#after(resumeMs, start);
          resumeMs = Math.min(2 * resumeMs, maxResumeMs);
        }
      }
    };
    void start();
  }

  #after(ms: number, work: () => unknown): void {
    const timer = setTimeout(() => {
      this.#resumeTimers.delete(timer);
      work();
    }, ms);
    this.#resumeTimers.add(timer);
  }

  #onStopped(topic: string, error: Error): void {
    const isNew = !this.#failures.has(topic);
    this.#failures.set(topic, `${topic} is not read any more: ${error.message}`);
    if (isNew) {
      this.logger.error(this.#failures.get(topic));
      this.#listeners.emit("error", error);
    }
  }

  async #handle(handler: MessageHandler, context: DanubeContext, answers: boolean): Promise<void> {
    const { message } = context;
    const outcome = await this.#call(handler, context);
    const isAwaited = answers && isRequest(message);
    if (!outcome) {
      return;
    }
    if (isAwaited && outcomeAttribute in message.attributes) {
      await replyWith(message, outcome, (error) => this.logger.error(error));
    } else if (outcome.err) {
      throw new Error((outcome.err as Partial<Error>).message ?? JSON.stringify(outcome.err), { cause: outcome.err });
    } else if (isAwaited && !handler.isEventHandler) {
      await message.reply(JSON.stringify(outcome.values.at(-1) ?? null));
    }
  }

  /** Nest's own `handleEvent` does not wait for observables, so their messages would be acknowledged too early. */
  async #call(handler: MessageHandler, context: DanubeContext): Promise<Outcome | undefined> {
    const { payload } = context.message;
    const call = async () => {
      try {
        return await handler(payload, context);
      } catch (error) {
        return throwError(() => error);
      }
    };
    try {
      return await new Promise((resolve, reject) => {
        const run = () =>
          call()
            .then((result) => collect(this.transformToObservable(result), context))
            .then(resolve, reject);
        Promise.resolve(this.onProcessingStartHook(this.transportId, context, run)).catch(reject);
      });
    } finally {
      this.onProcessingEndHook?.(this.transportId, context);
    }
  }
}
