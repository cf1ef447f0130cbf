import type { EventLog } from "../../events.ts";
import { now } from "../../lib/time.ts";
import { typeChangeProcedure } from "../../provisioning/type-change.ts";
import type { ReaderInfo } from "../dispatch/reader.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";

/** Bounds the calls of a subscription whose gaps are expired or canceled messages. */
const minProbeIntervalMs = 200;

/** The subscription that a warning belongs to. */
interface OrderHost {
  readonly events: Pick<EventLog, "warn">;
  readonly options: Pick<ResolvedSubscribeOptions, "topic" | "subscription" | "type">;
  reader(): ReaderInfo | undefined;
}

/** Whether replicas could break an order that the application expects. One that states `"shared"` expects none. */
export function mayExpectOrder({ type, isTypeStated }: ResolvedSubscribeOptions): boolean {
  return type === "failover" || !isTypeStated;
}

/** Warns once, for all partitions of a subscription, that replicas break the order of its messages. */
export class OrderWarning {
  readonly #host: OrderHost;
  #nextProbeAt = 0;

  constructor(host: OrderHost) {
    this.#host = host;
  }

  /** Returns whether a partition should look for proof now, which uses up the turn. */
  takeTurn(hasKey: boolean): boolean {
    const { options } = this.#host;
    const keepsOrder = () =>
      options.type === "failover" || (hasKey && (this.#host.reader()?.order ?? "none") !== "none");
    const isDue = now() >= this.#nextProbeAt && keepsOrder();
    this.#nextProbeAt = isDue ? now() + minProbeIntervalMs : this.#nextProbeAt;
    return isDue;
  }

  warn(topicName: string): void {
    if (Number.isFinite(this.#nextProbeAt)) {
      this.#nextProbeAt = Number.POSITIVE_INFINITY;
      const { topic, subscription, type } = this.#host.options;
      const problem = `other replicas of subscription ${subscription} take part of the messages of ${topic}, so these are not handled in order`;
      const advice =
        type === "failover"
          ? `the broker has loaded the subscription with a type other than failover; ${typeChangeProcedure(topicName, subscription)}`
          : `the overlap of two processes in a deploy is enough for that; set type: "key-shared" to keep the order of each key, or type: "shared" to accept this`;
      this.#host.events.warn("ORDER_NOT_KEPT", `${problem}; ${advice}`);
    }
  }
}
