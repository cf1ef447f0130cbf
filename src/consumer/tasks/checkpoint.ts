import { reportProgress } from "../../../gen/danube/danube_api_wire.ts";
import { askOwner, type NewFeature } from "../../cluster/ask-owner.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Target } from "../../cluster/connection-pool.ts";
import { withinTime } from "../../cluster/within-time.ts";
import type { ClientContext } from "../../context.ts";
import { DanubeError, isDanubeError } from "../../errors.ts";
import { fromBase64, toBase64 } from "../../lib/base64.ts";
import { setNewest } from "../../lib/bounded-map.ts";
import { createKeyedLock } from "../../lib/keyed-lock.ts";
import { sleep } from "../../lib/sleep.ts";
import { isNonReliable } from "../../protocol/is-non-reliable.ts";
import { epochOf } from "../../protocol/subscription-epochs.ts";
import { attribute } from "../../wire/attributes.ts";
import { type Delivery, offsetOf, publicId } from "../delivery.ts";
import { bytesOf, type Contents, contentsOf } from "./contents.ts";

const maxBytes = 65_536;
const feature: NewFeature = { name: "checkpoint()", permission: "Consume", instead: "the work would begin anew" };
/** This long after a new stream has opened, the broker has redelivered the messages that are still this consumer's. */
const copiesMs = 3_000;
const lookMs = 50;

/** The checkpoints that no broker keeps, the oldest first, for subscriptions that this process opens later. */
const inProcess = new Map<string, string>();
const maxInProcess = 1_000;
const keyOf = ({ id, source }: Delivery) => `${epochOf(source.topic, source.subscription)} ${id}`;

export function checkpointOf(delivery: Delivery): Contents | undefined {
  const text =
    delivery.message.attributes[attribute.checkpoint] ??
    (inProcess.size > 0 ? inProcess.get(keyOf(delivery)) : undefined);
  try {
    return text === undefined ? undefined : contentsOf(fromBase64(text));
  } catch {
    // A producer has set the attribute.
    return undefined;
  }
}

export function forgetCheckpoint(delivery: Delivery): void {
  if (inProcess.size > 0 && delivery.isHandled) {
    inProcess.delete(keyOf(delivery));
  }
}

/** Whether no broker waits for the message, since its topic is non-reliable. The very first one does not show that. */
export async function isUnkept(
  { brokers, attemptTimeoutMs: timeoutMs }: Cluster,
  target: Target,
  { source, message }: Delivery,
): Promise<boolean> {
  return (
    !source.isReliable() ||
    (offsetOf(message) === 0 && isNonReliable(brokers, target, message.msgId?.topicName ?? "", { timeoutMs }))
  );
}

/** See `HandlerContext.checkpoint`. */
export function createCheckpoints({
  cluster,
  options,
  closing,
}: ClientContext): (delivery: Delivery, value: unknown) => Promise<void> {
  const inOrder = createKeyedLock();

  /** Gives whether the broker keeps it. */
  function report(delivery: Delivery, checkpoint: Uint8Array, signal: AbortSignal): Promise<boolean> {
    const { msgId } = delivery.message;
    return askOwner(cluster, feature, msgId?.topicName ?? "", signal, async (ask, target) => {
      if (await isUnkept(cluster, target, delivery)) {
        return false;
      }
      // Brokers take a checkpoint from any consumer, so the client has to know that the message is its own.
      const request = { msgId, subscriptionName: delivery.source.subscription, checkpoint };
      if (!((await isOwn(delivery, signal)) && (await ask(reportProgress, request)).accepted)) {
        delivery.source.abandon(delivery);
        const words = `message ${publicId(delivery)} has gone to another consumer, or was cancelled or acknowledged`;
        throw new DanubeError("CANCELED", `${words}: the checkpoint was not kept`);
      }
      return true;
    }).catch((error) => (isDanubeError(error) && error.code === "UNSUPPORTED" ? false : Promise.reject(error)));
  }

  return async (delivery, value) => {
    const bytes = bytesOf("checkpoint", value);
    if (bytes.length > maxBytes) {
      const words = `the checkpoint has ${bytes.length} bytes, and brokers keep ${maxBytes}`;
      throw new DanubeError("MESSAGE_TOO_LARGE", `${words}: store it elsewhere, and keep its key`);
    }
    const key = keyOf(delivery);
    const text = toBase64(bytes);
    const limits = { name: feature.name, timeoutMs: options.sendTimeoutMs, closing };
    const isKept = await withinTime(cluster, limits, (signal) =>
      inOrder(key, signal, () => report(delivery, bytes, signal)),
    );
    delivery.message.attributes = { ...delivery.message.attributes, [attribute.checkpoint]: text };
    inProcess.delete(key);
    if (!isKept) {
      const words = "checkpoints last as long as this process: only reliable topics of Danube 0.17 and later keep them";
      cluster.events.warn("CHECKPOINT_NOT_KEPT", words);
      setNewest(inProcess, key, text, maxInProcess);
    }
  };
}

/** Waits while that is open: between two streams, and until the copies on a new one have come. */
async function isOwn(delivery: Delivery, signal: AbortSignal): Promise<boolean> {
  for (let missingMs = 0; missingMs < copiesMs && !delivery.isHandled; await sleep(lookMs, signal)) {
    signal.throwIfAborted();
    const holds = delivery.source.holds(delivery);
    if (holds) {
      return true;
    }
    missingMs = holds === false ? missingMs + lookMs : 0;
  }
  return false;
}
