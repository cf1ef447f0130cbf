import { delay } from "../../lib/sleep.ts";
import { now } from "../../lib/time.ts";
import type { Marker } from "../http2/markers.ts";
import type { Peer } from "./call.ts";

const pollMs = 20;
/**
 * How long to wait, as a multiple of a marker's round trip. The acknowledgement of a marker queues only behind the data
 * in the network, while a response also waits in the broker for its turn among the other streams.
 */
const roundTrips = 3;

/** Implements `BrokerTransport.afterIncoming` for one connection. */
export function afterIncoming(peer: Peer | undefined, timeoutMs: number, work: () => void): () => void {
  const startedAt = now();
  let marker: Marker | undefined;
  let stop: (() => void) | undefined;

  function check(): void {
    const at = now();
    const hasWaited = marker?.readAt !== undefined && at - startedAt >= roundTrips * (marker.readAt - startedAt);
    // Half of the timeout tolerates TCP retransmissions. A dead link has been silent for longer when a call expires.
    if (peer && !hasWaited && at - peer.connection.progressAt() < timeoutMs / 2) {
      marker ??= peer.connection.mark();
      stop = delay(check, pollMs);
    } else {
      work();
    }
  }

  check();
  return () => stop?.();
}
