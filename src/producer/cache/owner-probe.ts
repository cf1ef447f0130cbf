import type { Cluster } from "../../cluster/cluster.ts";
import { onAbort } from "../../lib/abort.ts";
import { type BrokerProducer, isRegistered } from "../setup/registration.ts";

/**
 * Queries the stored owner of a marked producer in parallel with its registration. Unlike the registration, the query
 * takes no longer than a send. When `signal` aborts, calls `onKnown` if the owner has confirmed the producer.
 *
 * Start the probe first. It then ends before the registration's calls, which keep their connection open.
 */
export function probeOwner(cluster: Cluster, producer: BrokerProducer, signal: AbortSignal, onKnown: () => void): void {
  let isKnown = false;
  // An optional query comes without the check of the broker's release, which would outlast it on the connection.
  isRegistered(cluster, producer, signal, true).then(
    (result) => (isKnown = result),
    () => {},
  );
  onAbort(signal, () => {
    // On Node and Bun, an attempt to connect to a dead host keeps the process alive for minutes.
    cluster.brokers.closeUnanswered(producer.owner.target);
    if (isKnown) {
      onKnown();
    }
  });
}
