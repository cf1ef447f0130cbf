import type { DanubeError, Requester } from "../../../src/entries/main.ts";
import type { Request } from "./history.ts";
import { requestTopic } from "./messages.ts";
import type { RequesterSpec } from "./scenario.ts";
import type { Actor, Stage } from "./stage.ts";

export const replyTo = (text: string): string => `price of ${text}`;

/** An application that makes requests, and the service that replies to them. */
export class RequestReply {
  readonly #stage: Stage;
  readonly #spec: RequesterSpec;
  readonly #caller: Actor;
  readonly #responder: Actor;
  #requester: Requester | undefined;

  constructor(stage: Stage, spec: RequesterSpec) {
    this.#stage = stage;
    this.#spec = spec;
    this.#responder = stage.spawn("responder", "lan");
    this.#caller = stage.spawn("requester", spec.link);
  }

  async start(): Promise<void> {
    const { sim } = this.#stage;
    await new Promise<void>((onSubscribed) => void this.#respond(onSubscribed));
    this.#responder.record.runningAt = sim.now();
    this.#requester = await this.#caller.danube.createRequester({ topic: requestTopic });
    this.#caller.record.runningAt = sim.now();
  }

  async requestAll(): Promise<void> {
    const { requests, intervalMs, replyMs } = this.#spec;
    const pending: Promise<unknown>[] = [];
    for (let i = 0; i < requests; i++) {
      pending.push(this.request(`item ${i}`));
      // The service handles ten requests at a time.
      await this.#caller.application.sleep(Math.max(intervalMs, replyMs / 5));
    }
    await Promise.all(pending);
  }

  async request(text: string): Promise<Request> {
    const { sim, history } = this.#stage;
    const request: Request = {
      text,
      process: this.#caller.record,
      startedAt: sim.now(),
      settledAt: undefined,
      reply: undefined,
      error: undefined,
    };
    history.requests.push(request);
    try {
      request.reply = (await this.#requester?.request(text, { timeoutMs: 1_000 * this.#spec.timeoutS }))?.text();
    } catch (error) {
      request.error = error as DanubeError;
    }
    request.settledAt = sim.now();
    return request;
  }

  async #respond(onSubscribed: () => void): Promise<void> {
    const { application, danube } = this.#responder;
    await this.#stage.setUp(this.#responder, "consume", async () => {
      await using prices = await danube.subscribe({ topic: requestTopic, subscription: "pricing" });
      onSubscribed();
      await prices.run(
        async (message, { signal }) => {
          await application.sleep(this.#spec.replyMs, signal);
          await message.reply(replyTo(message.text()));
        },
        { concurrency: 10, order: "none" },
      );
    });
  }
}
