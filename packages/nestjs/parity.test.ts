// Runs the same application over Nest's TCP transport and over the Danube transport.
import "reflect-metadata";
import {
  BadRequestException,
  Controller,
  type INestMicroservice,
  Module,
  NotFoundException,
  UseFilters,
  UseInterceptors,
} from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import {
  type ClientProxy,
  ClientProxyFactory,
  Ctx,
  EventPattern,
  MessagePattern,
  Payload,
  RpcException,
  ServerTCP,
  Transport,
} from "@nestjs/microservices";
import {
  concat,
  delay,
  EMPTY,
  finalize,
  firstValueFrom,
  interval,
  lastValueFrom,
  type Observable,
  of,
  Subject,
  throwError,
  timeout,
  timer,
} from "rxjs";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePort } from "../../test/support/external-programs.ts";
import { createFixture } from "../../test/support/fixture.ts";
import { DanubeClient, type DanubeContext, DanubeRecord, DanubeServer } from "./src/index.ts";

type Context = { getPattern(): string; getMetadata(): unknown };
type Handlers = [decorators: MethodDecorator[], handler: (data: never, context: Context) => unknown][];

/** A module with one controller. Decorators are applied by hand, so that the test needs no compiler options. */
function moduleOf(handlers: Handlers, members: object = {}): new () => object {
  class Handling {}
  Object.assign(Handling.prototype, members);
  for (const [i, [decorators, value]] of handlers.entries()) {
    const descriptor = { value };
    Object.defineProperty(Handling.prototype, `handler${i}`, descriptor);
    Payload()(Handling.prototype, `handler${i}`, 0);
    Ctx()(Handling.prototype, `handler${i}`, 1);
    for (const decorate of decorators) {
      decorate(Handling.prototype, `handler${i}`, descriptor);
    }
  }
  Controller()(Handling);
  class AppModule {}
  Module({ controllers: [Handling] })(AppModule);
  return AppModule;
}

interface Setup {
  client: ClientProxy;
  server(): ServerTCP | DanubeServer;
  /** Makes the peer of the client unavailable. */
  breakDown(app: INestMicroservice): Promise<unknown>;
  /** Data for a request that its caller abandons after `ms`. */
  within(data: unknown, ms: number): unknown;
}

const transports: Record<string, () => Promise<Setup>> = {
  async TCP() {
    const options = { host: "127.0.0.1", port: await freePort() };
    return {
      client: ClientProxyFactory.create({ transport: Transport.TCP, options }),
      server: () => new ServerTCP(options),
      breakDown: (app) => app.close(),
      within: (data) => data,
    };
  },
  async Danube() {
    const { broker } = await createFixture();
    const options = { brokers: broker.urls, onEvent() {} };
    return {
      client: new DanubeClient(options),
      server: () => new DanubeServer({ ...options, subscription: "service" }),
      breakDown() {
        // Without a broker, closing the client and the application would wait for their timeouts.
        onTestFinished(() => broker.restart(0));
        return broker.kill(0);
      },
      within: (data, timeoutMs) => new DanubeRecord(data, { timeoutMs }),
    };
  },
};

/** Collects the values and the error that a caller observes. */
async function outcomeOf(response: Observable<unknown>): Promise<{ values: unknown[]; error?: unknown }> {
  const values: unknown[] = [];
  return response
    .forEach((value) => void values.push(value))
    .then(
      () => ({ values }),
      (error) => ({ values, error }),
    );
}

describe.each(Object.entries(transports))("over %s", (name, setUp) => {
  async function start(handlers: Handlers, members?: object, given?: Setup) {
    const setup = given ?? (await setUp());
    const app = await NestFactory.createMicroservice(moduleOf(handlers, members), {
      strategy: setup.server(),
      logger: false,
    });
    onTestFinished(async () => {
      await setup.client.close();
      await app.close();
    });
    await app.listen();
    return { ...setup, setup, app };
  }

  test("routes every kind of pattern to its handler", async () => {
    const patterns = [
      "sum",
      "order.created",
      "x y:z",
      "/users",
      "/default/items",
      "Order_v2",
      42,
      { cmd: "get", v: 1 },
      { a: { b: "c" } },
    ];
    const { client } = await start(patterns.map((pattern, i) => [[MessagePattern(pattern)], () => i]));
    const sent = [...patterns, { v: 1, cmd: "get" }, "42"];
    const replies = await Promise.all(sent.map((pattern) => lastValueFrom(client.send(pattern, {}))));
    expect(replies).toEqual([...patterns.keys(), 7, 6]);
  });

  const asItIs = { catch: (error: unknown) => throwError(() => error) };
  const asRpc = { catch: (error: BadRequestException) => throwError(() => new RpcException(error.getResponse())) };
  const internal = { status: "error", message: "Internal server error" };
  const raise = (error: unknown) => () => {
    throw error;
  };

  test.each<[string, () => unknown, object, object?]>([
    ["a value", () => ({ at: new Date(0), tags: [1] }), { values: [{ at: "1970-01-01T00:00:00.000Z", tags: [1] }] }],
    ["falsy values", () => of(0, "", false, null), { values: [0, "", false, null] }],
    ["a promise", async () => "late", { values: ["late"] }],
    ["an empty observable", () => EMPTY, { values: [] }],
    [
      "values, then an error",
      () =>
        concat(
          of(1),
          throwError(() => new RpcException("no")),
        ),
      { error: { status: "error", message: "no" } },
    ],
    ["an RpcException with an object", raise(new RpcException({ code: 7 })), { values: [], error: { code: 7 } }],
    ["an Error", raise(new Error("secret")), { values: [], error: internal }],
    ["a value that JSON cannot express", () => 1n, { values: [], error: internal }],
    [
      "an HttpException that a filter rethrows",
      raise(new NotFoundException("who")),
      { error: { status: 404, response: { message: "who" } } },
      asItIs,
    ],
    [
      "an RpcException thrown by a filter",
      raise(new BadRequestException(["age"])),
      { error: { error: { statusCode: 400, message: ["age"] } } },
      asRpc,
    ],
    [
      "an Error with secrets, if the filter itself throws it",
      raise(Object.assign(new Error("HTTP 500"), { headers: { authorization: "secret" } })),
      { values: [], error: internal },
      { catch: (error: unknown) => raise(error)() },
    ],
  ])("sends the handler's result to the caller: %s", async (_, handler, expected, filter) => {
    const { client } = await start([
      [[MessagePattern("p"), ...(filter ? [UseFilters(filter as never)] : [])], handler],
    ]);
    expect(await outcomeOf(client.send("p", 1))).toMatchObject(expected);
  });

  test("completes the request when the handler returns undefined", async () => {
    const { client } = await start([[[MessagePattern("p")], () => {}]]);
    expect(await outcomeOf(client.send("p", 1))).toEqual({ values: name === "TCP" ? [] : [null] });
  });

  test("delivers events and requests to both kinds of handler", async () => {
    const seen: string[] = [];
    const note = (who: string) => (data: string) => {
      seen.push(`${who} ${data}`);
      return who;
    };
    const { client } = await start([
      [[EventPattern("placed")], note("first")],
      [[EventPattern("placed")], note("second")],
      [[MessagePattern("price")], note("message")],
      [[EventPattern("alone", { danube: { replies: true } })], note("event")],
    ]);
    await Promise.all(
      ["placed", "price"].map((pattern) => lastValueFrom(client.emit(pattern, "emitted"), { defaultValue: 0 })),
    );
    expect(await lastValueFrom(client.send("alone", "sent"))).toBe("event");
    await expect
      .poll(() => seen.toSorted())
      .toEqual(["event sent", "first emitted", "message emitted", "second emitted"]);
  });

  test("passes dispatch hook metadata to request and event handlers", async () => {
    const seen: unknown[] = [];
    const handler = () => (_: never, context: Context) => seen.push([context.getPattern(), context.getMetadata()]);
    const { client } = await start([
      [[MessagePattern("ask")], handler()],
      [[EventPattern("tell")], handler()],
    ]);
    await lastValueFrom(client.send("ask", 1));
    client.setOnDispatchHook((packet) => {
      packet.metadata = { tenant: "north" };
    });
    await lastValueFrom(client.send("ask", 1));
    client.emit("tell", 1);
    await expect
      .poll(() => seen)
      .toEqual([
        ["ask", undefined],
        ["ask", { tenant: "north" }],
        ["tell", { tenant: "north" }],
      ]);
  });

  test("unsubscribes from a handler's infinite observable when the caller disconnects", async () => {
    let ended = 0;
    const handler = (follow: boolean) => (follow ? interval(50).pipe(finalize(() => ended++)) : "done");
    const { client, within } = await start([[[MessagePattern("progress")], handler]]);
    await Promise.allSettled(
      Array.from({ length: 10 }, () =>
        lastValueFrom(client.send("progress", within(true, 5_000)).pipe(timeout({ first: 6_000, each: 1 }))),
      ),
    );
    await client.close();
    await expect.poll(() => ended).toBe(10);
    expect(await lastValueFrom(client.send("progress", false))).toBe("done");
  });

  test("runs no handler until onModuleInit has finished", async () => {
    let isReady = false;
    const onModuleInit = () => new Promise((resolve) => setTimeout(resolve, 200)).then(() => (isReady = true));
    const { client } = await start([[[MessagePattern("p")], () => isReady]], { onModuleInit });
    expect(await lastValueFrom(client.send("p", 1))).toBe(true);
  });

  test("allows a client and a transport strategy to be reused after close()", async () => {
    const setup = await setUp();
    const strategy = setup.server();
    const seen: string[] = [];
    for (const round of ["first", "second"]) {
      const handlers: Handlers = [
        [[MessagePattern("ask")], () => round],
        [[EventPattern("tell")], () => seen.push(round)],
      ];
      // A TCP server keeps the event handlers of its earlier application.
      const { client, app } = await start(
        handlers,
        {},
        { ...setup, server: name === "TCP" ? setup.server : () => strategy },
      );
      expect(await lastValueFrom(client.send("ask", 1))).toBe(round);
      client.emit("tell", 1);
      await expect.poll(() => seen).toContain(round);
      await client.close();
      await app.close();
    }
    expect(seen).toEqual(["first", "second"]);
  });

  test("reports connection changes to status subscribers and event listeners", async () => {
    const { client, app, breakDown } = await start([[[MessagePattern("p")], () => 1]]);
    const seen = { client: [] as unknown[], server: [] as unknown[], events: [] as string[] };
    client.status.subscribe((status) => seen.client.push(status));
    app.status.subscribe((status) => seen.server.push(status));
    for (const event of ["connect", "close"]) {
      client.on(event as never, (() => seen.events.push(event)) as never);
    }
    await firstValueFrom(client.send("p", 1));
    await breakDown(app);
    const statuses = ["connected", "disconnected"];
    await expect.poll(() => seen).toEqual({ client: statuses, server: statuses, events: ["connect", "close"] });
  });
});

describe("services that share a pattern on Danube", () => {
  /** Starts one service per list of handlers, and collects the warnings that they log. */
  async function start(...services: Handlers[]) {
    const { broker } = await createFixture();
    const brokers = broker.urls;
    const warnings: string[] = [];
    const logger = { log() {}, error() {}, warn: (text: string) => void warnings.push(text) };
    for (const [i, handlers] of services.entries()) {
      const strategy = new DanubeServer({ brokers, subscription: `service-${i}` });
      const app = await NestFactory.createMicroservice(moduleOf(handlers), { strategy, logger });
      onTestFinished(() => app.close());
      await app.listen();
    }
    const client = new DanubeClient({ brokers });
    onTestFinished(() => client.close());
    return { client, warnings };
  }

  test.each([
    ["returns nothing", () => {}],
    ["returns a value", () => 7],
    ["throws", () => Promise.reject(new RpcException("the audit log is full"))],
  ])("an event handler that %s does not reply to a request", async (_, listen) => {
    const heard = new Subject<void>();
    const price = firstValueFrom(heard.pipe(delay(100))).then(() => 3);
    const hear = () => {
      heard.next();
      return listen();
    };
    const { client } = await start(
      [[[MessagePattern("prices")], () => price]],
      [[[EventPattern("prices", { danube: { retries: 0 } })], hear]],
    );
    expect(await lastValueFrom(client.send("prices", 1))).toBe(3);
  });

  test("request handlers and event handlers with replies: true reply without a warning", async () => {
    const { client, warnings } = await start([
      [[MessagePattern("reset")], () => {}],
      [[EventPattern("count", { danube: { replies: true } })], () => 0],
    ]);
    expect(await lastValueFrom(client.send("reset", 1))).toBe(null);
    expect(await lastValueFrom(client.send("count", 1))).toBe(0);
    expect(warnings).toEqual([]);
  });

  test.each([
    ["without an interceptor", []],
    ["behind an interceptor", [UseInterceptors({ intercept: (_, next) => next.handle() })]],
  ])("the retry of a timed-out event handler waits for the handler to stop, %s", async (_, decorators) => {
    const steps: string[] = [];
    const encode = async (_: never, context: Context) => {
      const { signal } = context as DanubeContext;
      if (steps.push("started") === 1) {
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        await lastValueFrom(timer(30));
        steps.push("stopped");
      }
    };
    const danube = { handlerTimeoutMs: 300, retries: () => 0 };
    const { client } = await start([[[EventPattern("videos", { danube }), ...decorators], encode]]);
    await lastValueFrom(client.emit("videos", 1));
    await expect.poll(() => steps).toEqual(["started", "stopped", "started"]);
  });
});
