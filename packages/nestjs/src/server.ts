import {
  connect,
  type Danube,
  type HandlerContext,
  type Message,
  type RunOptions,
  type SubscribeOptions,
} from "@danube-messaging/client";
import { BaseRpcContext, type CustomTransportStrategy, type MessageHandler, Server } from "@nestjs/microservices";
import { type CommonOptions, type DanubeHealth, type Outcome, outcomeAttribute, topicOf } from "./common.ts";

/** How a pattern is read: the options of `subscribe` and `run`. For one handler: `@EventPattern("orders", { danube: options })`. */
export type DanubeHandlerOptions = Partial<Omit<SubscribeOptions<unknown>, "topic">> &
  Pick<RunOptions, "concurrency" | "order" | "retries">;

/** The options of `connect`, and: */
export interface DanubeServerOptions extends CommonOptions {
  /** The name of the service. Its replicas share the messages. */
  subscription: string;
  /** For all handlers. */
  consumer?: DanubeHandlerOptions | undefined;
}

/** What `@Ctx()` gives. */
export class DanubeContext extends BaseRpcContext<[Message<unknown>, HandlerContext, string]> {
  readonly message: Message<unknown> = this.args[0];
  readonly signal: AbortSignal = this.args[1].signal;
  readonly checkpoint: HandlerContext["checkpoint"] = this.args[1].checkpoint;

  getPattern(): string {
    return this.args[2];
  }
}

/** `error`: a pattern is not read any more. */
type Events = { error: (error: unknown) => void };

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
  readonly #danube: Danube;
  readonly #namespace: string | undefined;
  readonly #defaults: DanubeHandlerOptions & { subscription: string };
  readonly #failures: string[] = [];
  readonly #listeners: Events["error"][] = [];

  constructor({ subscription, consumer, namespace, ...options }: DanubeServerOptions) {
    super();
    this.#danube = connect({
      onEvent: (event) => event.type === "warning" && this.logger.warn(event.message),
      ...options,
    });
    this.#namespace = namespace;
    this.#defaults = { subscription, schema: plainJson, create: { dispatch: "reliable" }, ...consumer };
  }

  async listen(callback: (error?: unknown) => void): Promise<void> {
    const routes = new Map<string, string>();
    try {
      for (const route of this.messageHandlers.keys()) {
        const topic = topicOf(route, this.#namespace);
        if (routes.has(topic)) {
          throw new TypeError(`the patterns ${routes.get(topic)} and ${route} are both the topic ${topic}`);
        }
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
    this._status$.next("connected");
    callback();
  }

  /** Waits for the handlers, 20 s at most. */
  async close(): Promise<void> {
    await this.#danube.close();
    this._status$.next("disconnected");
  }

  /** For `HealthCheckService.check`. */
  health(probe: "ready" | "live" = "ready", key: string = "danube"): DanubeHealth {
    const health = this.#danube.health();
    const status = health[probe] && this.#failures.length === 0 ? "up" : "down";
    return { [key]: { status, reasons: [...this.#failures, ...health.reasons] } };
  }

  on<K extends keyof Events>(_: K, listener: Events[K]): void {
    this.#listeners.push(listener);
  }

  unwrap<T = Danube>(): T {
    return this.#danube as T;
  }

  async #read(topic: string, route: string): Promise<void> {
    const handler = this.messageHandlers.get(route) as MessageHandler;
    const own: DanubeHandlerOptions | undefined = handler.extras?.["danube"];
    // The caller of a request decides whether to ask again.
    const ofRequests = handler.isEventHandler ? {} : ({ concurrency: 10, order: "none", retries: 0 } as const);
    const { concurrency, order, retries, ...options } = { ...this.#defaults, ...ofRequests, ...own };
    const { run } = await this.#danube.subscribe({ ...options, topic });
    const handle = (message: Message<unknown>, context: HandlerContext) =>
      this.#handle(handler, new DanubeContext([message, context, route]));
    run(handle, { concurrency, order, retries }).catch((error) => {
      this.#failures.push(`${topic} is not read any more: ${error.message}`);
      this.logger.error(this.#failures.at(-1));
      for (const listener of this.#listeners) {
        listener(error);
      }
    });
  }

  /** Nest's own `handleEvent` does not wait for observables, so their messages would be acknowledged too early. */
  async #handle(handler: MessageHandler, context: DanubeContext): Promise<void> {
    const { payload, attributes, reply } = context.message;
    const outcome: Outcome = { values: [] };
    await new Promise((resolve, reject) => {
      const call = async () =>
        this.transformToObservable(await handler(payload, context)).forEach((value) => {
          outcome.values.push(value);
        });
      this.onProcessingStartHook(this.transportId, context, () => call().then(resolve, reject));
    }).catch((error) => {
      outcome.err = error instanceof Error || !error ? { status: "error", message: String(error) } : error;
    });
    this.onProcessingEndHook?.(this.transportId, context);
    if (outcomeAttribute in attributes) {
      await reply(outcome, { attributes: { [outcomeAttribute]: "1" } });
    } else if (outcome.err) {
      throw new Error((outcome.err as Partial<Error>).message ?? JSON.stringify(outcome.err), { cause: outcome.err });
    } else if (!handler.isEventHandler && "x-danube-reply-to" in attributes) {
      await reply(JSON.stringify(outcome.values.at(-1) ?? null));
    }
  }
}
