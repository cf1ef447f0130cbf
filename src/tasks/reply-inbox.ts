import type { Cluster } from "../cluster/cluster.ts";
import { deleteSubscription } from "../consumer/delete-subscription.ts";
import type { Message } from "../consumer/message.ts";
import type { Subscribe, Subscription } from "../consumer/subscription.ts";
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
  #failure: unknown;

  /** `before`: the end of an inbox of the same name, which deletes the subscription. */
  constructor(cluster: Cluster, subscribe: Subscribe, topic: string, subscription: string, before: Promise<unknown>) {
    this.#cluster = cluster;
    // Shared, since an exclusive subscription would warn of the late replies that brokers skip.
    this.opened = before.then(() =>
      subscribe({ topic, subscription, name: subscription, create: { dispatch: "reliable" } }),
    );
    const take = (reply: Message) => this.#underWay.get(reply.attributes[attribute.correlation] ?? "")?.answer(reply);
    this.opened
      .then(({ run }) => run(take))
      .catch((error) => {
        this.#failure = error;
        for (const one of [...this.#waiting.values(), ...this.#underWay.values()]) {
          one.fail(error);
        }
      });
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
    const opened = await this.opened.catch(() => {});
    if (opened) {
      await opened.close();
      await deleteSubscription(this.#cluster, opened, [opened]);
    }
  }
}
