import { nextMicrotask } from "../lib/event-loop.ts";
import { createFairQueue } from "../lib/fair-queue.ts";
import { createSendWindow } from "../lib/send-window.ts";
import { now } from "../lib/time.ts";
import type { BrokerTransport, Cancelable, UnaryCallHandle, UnaryListener, UnaryRequest } from "./broker-transport.ts";
import { CallFailure } from "./call-failure.ts";

interface PacedCall {
  readonly request: UnaryRequest;
  readonly partition: object;
  readonly bytes: number;
  readonly listener: UnaryListener;
  state: "queued" | "sent" | "ended";
  /** Whether the call was sent although the window was full. */
  isExtra: boolean;
  running?: Cancelable;
}

/**
 * Paces the messages of a transport that cannot tell how far the broker has read, so a request counts against the send
 * window until its response arrives. Once `isCurrent` returns `false`, queued calls are refused, which moves them to
 * the next connection.
 */
export function withResponsePacing(transport: BrokerTransport, url: string, isCurrent: () => boolean): BrokerTransport {
  const window = createSendWindow();
  const queue = createFairQueue<PacedCall>();
  const callsByPartition = new WeakMap<object, number>();
  let callsInFlight = 0;
  let bytesInFlight = 0;
  let extraBytes = 0;
  let lastCallResponded = true;
  let isPumping = false;
  let isClosed = false;

  // Extra calls overtake the one whose turn it is, and may never stop coming, so it does not wait for them.
  const fits = (call: PacedCall) => bytesInFlight === extraBytes || bytesInFlight + call.bytes <= window.size();
  // A hung partition can fill the window, so a partition with nothing in flight may use a second window.
  const fitsExtra = (call: PacedCall) =>
    !callsByPartition.get(call.partition) && extraBytes + call.bytes <= window.size();
  const isTransferring = () => lastCallResponded && bytesInFlight >= window.size() / 2;

  /** Sends the calls that fit. `partition` may have just become idle. */
  function pump(partition?: object): void {
    // A transport may fail a call synchronously, which must not recurse once per queued call.
    if (isPumping) {
      return;
    }
    isPumping = true;
    for (let call = queue.peek(); call; call = queue.peek()) {
      if (isClosed || !isCurrent()) {
        queue.delete(call.partition, call);
        call.listener.onFailure(new CallFailure("refused", `the connection to ${url} ended before the call was sent`));
      } else if (fits(call)) {
        queue.charge(call.partition, call.bytes);
        send(call);
      } else {
        const extra = partition && queue.peek(partition);
        if (!extra || !fitsExtra(extra)) {
          break;
        }
        extra.isExtra = true;
        send(extra);
      }
    }
    isPumping = false;
  }

  function updateCounters(call: PacedCall, sign: 1 | -1): void {
    callsInFlight += sign;
    bytesInFlight += sign * call.bytes;
    extraBytes += call.isExtra ? sign * call.bytes : 0;
    callsByPartition.set(call.partition, (callsByPartition.get(call.partition) ?? 0) + sign);
  }

  function end(call: PacedCall, hasResponded: boolean): void {
    if (call.state === "sent") {
      call.state = "ended";
      lastCallResponded = hasResponded;
      updateCounters(call, -1);
    }
  }

  function send(call: PacedCall): void {
    const { request, partition, listener } = call;
    queue.delete(partition, call);
    call.state = "sent";
    updateCounters(call, 1);
    // Concurrent requests share the link, so a small one can overtake most of a large one.
    const transferredBytes = Math.min(bytesInFlight, callsInFlight * call.bytes);
    const sentAt = now();
    // Both report before they send the next call, because the result may retire the connection.
    const onResponse = (response: Uint8Array) => {
      window.recordSample(transferredBytes, now() - sentAt);
      end(call, true);
      listener.onResponse(response);
      pump(partition);
    };
    const onFailure = (failure: CallFailure) => {
      end(call, failure.kind === "status");
      listener.onFailure(failure);
      pump(partition);
    };
    listener.onStart?.();
    try {
      call.running = transport.unary(request, { onResponse, onFailure });
    } catch (reason) {
      onFailure(reason as CallFailure);
    }
  }

  function enqueue(request: UnaryRequest, partition: object, listener: UnaryListener): UnaryCallHandle {
    const bytes = request.request.length;
    const call: PacedCall = { request, partition, bytes, listener, state: "queued", isExtra: false };
    queue.add(partition, call);
    pump(partition);
    return {
      cancel() {
        queue.delete(partition, call);
        call.running?.cancel();
        end(call, false);
        // Later, so that canceling several calls at once does not send the next one of them.
        nextMicrotask(() => pump(partition));
      },
      isUnsent: () => call.state === "queued",
      isDelayed: () => call.state === "queued" && lastCallResponded,
    };
  }

  return {
    ...transport,
    unary: (request, listener) =>
      request.partition ? enqueue(request, request.partition, listener) : transport.unary(request, listener),
    isTransferring,
    close() {
      isClosed = true;
      pump();
      return transport.close();
    },
  };
}
