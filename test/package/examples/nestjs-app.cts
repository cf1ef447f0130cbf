// A CommonJS application that covers the differences between NestJS versions. nestjs.test.ts replaces the "README"
// comments with that page's examples, compiles the result, and checks the output.
// biome-ignore-all lint/correctness/noUnusedImports: the README's examples use them

import { startBroker } from "@danube-messaging/client/testing";
import {
  DanubeClient,
  type DanubeContext,
  type DanubeHandlerOptions,
  DanubeRecord,
  DanubeServer,
} from "@danube-messaging/nestjs";
import { type CallHandler, Catch, Controller, Module, UseFilters, UseInterceptors } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { Ctx, EventPattern, MessagePattern, Payload, RpcException } from "@nestjs/microservices";
import { lastValueFrom, Observable, of, throwError } from "rxjs";

// README classes

const recipe = {
  // README retries
} satisfies DanubeHandlerOptions;
const delays: (number | false)[] = [];

/** Records the recipe's delays without waiting for them. */
const recordDelay: DanubeHandlerOptions["retries"] = (error, attempt) => {
  delays.push(recipe.retries(error, attempt));
  return 1;
};

const asyncFilter = { catch: async (error: unknown) => throwError(() => error) };
const loggingFilter = { async catch() {} };
let innerSubscriptions = 0;

@Controller()
@UseInterceptors({ intercept: (_: unknown, next: CallHandler) => next.handle() })
class Intercepted {
  @EventPattern<string>("filtered")
  @UseFilters(LogFailures)
  filtered() {
    throw new RpcException("filtered");
  }

  @EventPattern<string>("intercepted")
  @UseFilters(asyncFilter)
  only() {
    throw new RpcException("only handler");
  }

  @EventPattern(["joined", "healthy"])
  first() {}

  @EventPattern<string>("joined")
  @UseFilters(asyncFilter)
  second() {
    throw new RpcException("second handler");
  }

  @EventPattern(["joined", "healthy"])
  third() {}

  @EventPattern<string>("swallowed")
  @UseFilters(loggingFilter)
  swallowed() {
    throw new RpcException("behind an interceptor");
  }

  @MessagePattern("rethrown")
  @UseFilters({ catch: (error: unknown) => Promise.reject(error) })
  rethrown() {
    throw Object.assign(new Error("HTTP 500"), { token: "secret" });
  }
}

@Controller()
class Plain {
  /** Emits an observable that never completes. */
  @EventPattern<string>("nested")
  nested() {
    return of(new Observable(() => void innerSubscriptions++));
  }

  @EventPattern<string>("logged")
  @UseFilters(loggingFilter)
  logged() {
    throw new RpcException("only logged");
  }

  @MessagePattern("unanswered")
  @UseFilters(loggingFilter)
  unanswered() {
    throw new RpcException("no answer");
  }

  @EventPattern(["generator", "last"])
  async *generator() {}

  @EventPattern<string>("last")
  last() {}

  @EventPattern<string>("outage", { danube: { retries: recordDelay } })
  outage() {
    if (delays.length < 3) {
      throw new RpcException(delays.length === 0 ? "database is down" : "another failure");
    }
  }
}

@Module({ controllers: [Shipping, Refunds, Stock, Visits, Intercepted, Plain] })
class AppModule {}

async function main(): Promise<void> {
  const broker = await startBroker();
  const brokers = broker.urls;
  const errors: string[] = [];
  const app = await NestFactory.createMicroservice(AppModule, {
    strategy: new DanubeServer({ brokers, subscription: "billing", consumer: { deadLetter: "/default/failed" } }),
    logger: { log() {}, warn() {}, error: (error: unknown) => errors.push(String(error)) },
    abortOnError: false,
  });
  await app.listen();
  const client = new DanubeClient({ brokers });

  // README calls

  const events = [
    "filtered",
    "intercepted",
    "joined",
    "healthy",
    "nested",
    "outage",
    "swallowed",
    "logged",
    "generator",
    "last",
  ];
  await Promise.all(events.map((pattern) => lastValueFrom(client.emit(pattern, 1))));
  const rethrown = await lastValueFrom(client.send("rethrown", 1)).catch((error) => error);
  const unanswered = await lastValueFrom(client.send("unanswered", 1)).catch((error) => error);
  for (const name of [...events, "order-paid", "refunds", "visits"]) {
    await broker.acknowledged(`/default/${name}`, "billing", 30_000);
  }
  await Promise.all([client.close(), app.close()]);
  const letters = broker.messages("/default/failed").map(({ attributes }) => attributes);
  const deadLetters = Object.fromEntries(
    letters.map((letter) => [letter["x-original-topic"], letter["x-failure-reason"]]),
  );
  const loggedRefunds = errors.filter((text) => text.includes("the amount must be positive")).length;
  console.log(
    "report",
    JSON.stringify({ deadLetters, rethrown, unanswered, delays, loggedRefunds, innerSubscriptions }),
  );
  await broker.close();
}

void main();
