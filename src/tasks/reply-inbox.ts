import type { Cluster } from "../cluster/cluster.ts";
import { deleteSubscription } from "../consumer/delete-subscription.ts";
import type { Message } from "../consumer/message.ts";
import type { Subscribe, Subscription } from "../consumer/subscription.ts";
import { detailsOf } from "../lib/error-details.ts";
import { attribute } from "../wire/attributes.ts";

/** Brokers up to 0.17 lose messages of a subscription that is more than 256 behind. */
const maxUnderWay = 200;

interface PendingRequest {
  answer(reply: Message): void;
  fail(error: unknown): void;
}

/** The one subscription of a client to a reply topic, and the requests that wait for it, by their correlation ids. */
export class ReplyInbox {
  /** The requesters that use it. */
  users = 0;
  readonly opened: Promise<Subscription>;
  readonly #cluster: Cluster;
  readonly #underWay = new Map<string, PendingRequest>();
  readonly #waiting = new Map<string, PendingRequest & { start(): void }>();
  readonly #closing = new AbortController();
  #current: Promise<Subscription>;
  #failure: unknown;

  /** `before`: the end of an inbox of the same name, which deletes the subscription. */
  constructor(cluster: Cluster, subscribe: Subscribe, topic: string, subscription: string, before: Promise<unknown>) {
    this.#cluster = cluster;
    // Shared, since an exclusive subscription would warn of the late replies that brokers skip.
    const { signal } = this.#closing;
    const open = (name: string) =>
      subscribe({ topic, subscription: name, name, create: { dispatch: "reliable" }, signal });
    this.opened = before.then(() => open(subscription));
    this.#current = this.opened;
    this.#read(() => open(`${subscription}-${crypto.randomUUID().slice(0, 8)}`)).catch((error) => {
      this.#failure = error;
      for (const one of [...this.#waiting.values(), ...this.#underWay.values()]) {
        one.fail(error);
      }
    });
  }

  /** Passes replies to their requests, and replaces a subscription that a failover may have stranded. */
  async #read(openAnother: () => Promise<Subscription>): Promise<void> {
    const take = (reply: Message) => this.#underWay.get(reply.attributes[attribute.correlation] ?? "")?.answer(reply);
    for (;;) {
      const subscription = await this.#current;
      try {
        await subscription.run(take);
        return;
      } catch (error) {
        if (!detailsOf(error).isStranded || this.#closing.signal.aborted) {
          throw error;
        }
        void subscription.close();
        this.#current = openAnother();
      }
    }
  }

  /** Gives what the request has to wait for before it is sent, if anything. */
  add(id: string, request: PendingRequest): Promise<void> | undefined {
    if (this.#failure) {
      throw this.#failure;
    }
    if (this.#underWay.size >= maxUnderWay) {
      return new Promise((start) => this.#waiting.set(id, { ...request, start }));
    }
    this.#underWay.set(id, request);
    return undefined;
  }

  delete(id: string): void {
    this.#waiting.delete(id);
    const [next] = this.#waiting;
    if (this.#underWay.delete(id) && next) {
      this.#waiting.delete(next[0]);
      this.#underWay.set(...next);
      next[1].start();
    }
  }

  /** Never rejects: without Danube 0.17 and the permission ManageTopic the subscription stays, as the manual says. */
  async close(): Promise<void> {
    this.#closing.abort();
    const opened = await this.#current.catch(() => {});
    if (opened) {
      await opened.close();
      await deleteSubscription(this.#cluster, opened, [opened]);
    }
  }
}
