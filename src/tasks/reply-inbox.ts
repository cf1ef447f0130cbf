import type { Cluster } from "../cluster/cluster.ts";
import { deleteSubscription } from "../consumer/delete-subscription.ts";
import type { Message } from "../consumer/message.ts";
import type { Subscribe, Subscription } from "../consumer/subscription.ts";
import { DanubeError } from "../errors.ts";
import { detailsOf } from "../lib/error-details.ts";
import { attribute } from "../wire/attributes.ts";
import { ReplyLag } from "./reply-lag.ts";
import { RequestSlots } from "./request-slots.ts";

/** Danube 0.17 and earlier lose the messages of a subscription that is further behind. */
const maxBacklog = 256;

interface PendingRequest {
  readonly topic: string;
  /** The IDs by which `cancel` reaches it. */
  readonly tasks: readonly string[];
  answer(reply: Message): void;
  fail(error: unknown): void;
}

interface InboxOptions {
  readonly topic: string;
  readonly subscription: string;
  /** Whether the application has chosen the name, so that it expects no further subscriptions. */
  readonly isNamed: boolean;
  /** The end of an inbox of the same name, which deletes the subscription. */
  readonly before: Promise<unknown>;
}

/** A subscription to the reply topic. */
interface ReplyReader {
  readonly opened: Promise<Subscription>;
  readonly lag: ReplyLag;
}

/** The subscription of a client to a reply topic, and the requests that wait for it, by their correlation IDs. */
export class ReplyInbox {
  /** The requesters that use it. */
  users = 0;
  /** Number of replies so far that no request of this client waited for. */
  foreignReplies = 0;
  readonly opened: Promise<Subscription>;
  readonly #cluster: Cluster;
  readonly #subscribe: Subscribe;
  readonly #options: InboxOptions;
  readonly #pending = new Map<string, PendingRequest>();
  readonly #slots = new RequestSlots();
  readonly #closing = new AbortController();
  #current: ReplyReader;
  /** The subscription before a skip, and the requests whose replies may be in its backlog. */
  #previous: { reader: ReplyReader; requests: Set<string>; removed?: Promise<unknown> } | undefined;
  /** Until the subscription after a skip is open. */
  #skipping: Promise<unknown> | undefined;
  #maySkip: boolean;
  #failure: unknown;

  constructor(cluster: Cluster, subscribe: Subscribe, options: InboxOptions) {
    this.#cluster = cluster;
    this.#subscribe = subscribe;
    this.#options = options;
    this.#maySkip = !options.isNamed;
    this.#current = this.#read(options.before.then(() => this.#open(options.subscription)));
    this.opened = this.#current.opened;
  }

  /** Shared, since an exclusive subscription would warn of the late replies that brokers skip. */
  #open(name: string = `${this.#options.subscription}-${crypto.randomUUID().slice(0, 8)}`): Promise<Subscription> {
    const { topic } = this.#options;
    return this.#subscribe({
      topic,
      subscription: name,
      name,
      create: { dispatch: "reliable" },
      signal: this.#closing.signal,
    });
  }

  /** Passes replies to their requests. */
  #read(opened: Promise<Subscription>): ReplyReader {
    const reader = { opened, lag: new ReplyLag() };
    const take = (reply: Message) => {
      const request = this.#pending.get(reply.attributes[attribute.correlation] ?? "");
      reader.lag.onReply(reply.publishedAt, request !== undefined);
      this.foreignReplies += request ? 0 : 1;
      request?.answer(reply);
    };
    opened.then(({ run }) => run(take)).catch((error) => this.#onFailure(reader, error));
    return reader;
  }

  /** Replaces a subscription that a failover may have stranded. */
  #onFailure(reader: ReplyReader, error: unknown): void {
    if (reader !== this.#current) {
      return;
    }
    if (detailsOf(error).isStranded && !this.#closing.signal.aborted) {
      // Its last acknowledgements are for a broker that is gone, so there is nothing to wait for.
      reader.opened.then(({ close }) => close({ timeoutMs: 0 })).catch(() => {});
      this.#current = this.#read(this.#open());
      return;
    }
    this.#failure = error;
    for (const request of this.#pending.values()) {
      request.fail(error);
    }
  }

  /** Returns what the request has to wait for before it is sent, if anything. */
  add(id: string, request: PendingRequest): Promise<unknown> | undefined {
    if (this.#failure) {
      throw this.#failure;
    }
    if (this.#current.lag.isBehind()) {
      this.#onBehind();
    }
    this.#pending.set(id, request);
    const turn = this.#slots.acquire(request.topic, id);
    return this.#skipping ? Promise.all([turn, this.#skipping]) : turn;
  }

  delete(id: string): void {
    const request = this.#pending.get(id);
    if (request) {
      this.#pending.delete(id);
      this.#slots.release(request.topic, id);
      this.#previous?.requests.delete(id);
      this.#removePreviousIfUnused();
    }
  }

  cancel(task: string): void {
    for (const request of this.#pending.values()) {
      if (request.tasks.includes(task)) {
        request.fail(new DanubeError("CANCELED", `the request to ${request.topic} was cancelled with its task`));
      }
    }
  }

  /** Whether replies for others may have delayed or displaced one, since {@link foreignReplies} was `before`. */
  isCrowded(before: number): boolean {
    return this.#current.lag.isBehind() || this.#previous !== undefined || this.foreignReplies - before >= maxBacklog;
  }

  #onBehind(): void {
    const problem = `this client is behind on ${this.#options.topic}, where it has to read the replies for other clients`;
    this.#cluster.events.warn("REPLIES_BEHIND", `${problem}; give its requesters a "replyTopic" of their own`);
    if (this.#maySkip && !this.#previous && !this.#skipping) {
      this.#skipping = this.#skipBacklog().finally(() => (this.#skipping = undefined));
    }
  }

  /** A new subscription begins after the backlog. */
  async #skipBacklog(): Promise<void> {
    const earlier = [...this.#pending.keys()];
    const opening = this.#open();
    try {
      await opening;
    } catch {
      this.#maySkip = false;
      return;
    }
    this.#previous = { reader: this.#current, requests: new Set(earlier.filter((id) => this.#pending.has(id))) };
    this.#current = this.#read(opening);
    this.#removePreviousIfUnused();
  }

  #removePreviousIfUnused(): void {
    const previous = this.#previous;
    if (previous?.requests.size === 0) {
      previous.removed ??= this.#remove(previous.reader).then((failure) => {
        // Each further skip would leave one more subscription behind.
        this.#maySkip &&= !failure;
        this.#previous = undefined;
      });
    }
  }

  /** Never rejects: without Danube 0.17 and the permission ManageTopic the subscription stays, as the manual says. */
  async #remove({ opened }: ReplyReader): Promise<Error | undefined> {
    const subscription = await opened.catch(() => undefined);
    await subscription?.close();
    return subscription && deleteSubscription(this.#cluster, subscription, [subscription]);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#skipping;
    this.#previous?.requests.clear();
    this.#removePreviousIfUnused();
    await Promise.all([this.#previous?.removed, this.#remove(this.#current)]);
  }
}
