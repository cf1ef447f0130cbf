import { closedError } from "../../errors.ts";
import { inheritedReason, onAbort } from "../../lib/abort.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/timeout.ts";
import type { BrokerTransport, Cancelable, Metadata, UnaryCallHandle } from "../../transport/broker-transport.ts";
import { CallFailure, isStatusFailure } from "../../transport/call-failure.ts";
import { isHttpFailure } from "../../transport/grpc/status.ts";
import * as Code from "../../wire/code.ts";
import type { Credentials } from "../auth/credentials.ts";
import { normalizeStatus } from "../errors/normalize-status.ts";
import { redact } from "../errors/redact.ts";
import type { Lease } from "./connection.ts";
import type { ConnectionPool, Target } from "./connection-pool.ts";

/** State shared by all calls of a client. */
export interface CallContext {
  readonly pool: ConnectionPool;
  readonly credentials: Credentials;
  /** Returns the request headers for a call to `target`. */
  headers(target: Target, authorization: string | undefined): Metadata;
  isClosed(): boolean;
  /** The paths of the methods that a broker has responded to, so that a proxy is known to route them. */
  readonly routedPaths: Set<string>;
}

/** A request and its callbacks. Failures are reported as a `CallFailure` or a `DanubeError`; see `BrokerClient`. */
export interface BrokerCallRequest<A> {
  readonly target: Target;
  readonly timeoutMs: number;
  /** The path of the method. Sends omit it and always count as routed, because their producer was created. */
  readonly path?: string;
  /** Whether a proxy may reject or ignore the call. Its failure then says nothing about the connection. */
  readonly isOptional?: boolean | undefined;
  /** Leases a connection. Default: the target's current connection. */
  lease?(pool: ConnectionPool): Lease;
  /** Sends the request, and reports the result to `call`. */
  send(transport: BrokerTransport, header: Metadata, call: BrokerCall<A>): UnaryCallHandle | undefined;
  /** Called just before the request is sent. After this point, a failed request may still have reached the broker. */
  onSending(): void;
  /** Called with the response. The callee must release `lease`. */
  onResponse(response: A, lease: Lease): void;
  onFailure(reason: unknown): void;
}

/**
 * A call to a broker. Attaches the token, leases a connection, and retries if the broker rejects the token and a
 * different token is available. An instance is created for every message, so the class avoids promises and per-instance
 * closures.
 */
export class BrokerCall<A> implements Cancelable {
  readonly #context: CallContext;
  readonly #request: BrokerCallRequest<A>;
  #authorization: string | undefined;
  #authRejections = 0;
  #responsesBefore = 0;
  #startedAt = 0;
  #lease: Lease | undefined;
  #handle: UnaryCallHandle | undefined = undefined;
  #isEnded = false;

  constructor(context: CallContext, request: BrokerCallRequest<A>) {
    this.#context = context;
    this.#request = request;
  }

  begin(): void {
    try {
      this.#throwIfClosed();
      const token = this.#context.credentials.authorization(this.#request.target.url);
      if (this.#isEnded) {
        return;
      }
      if (typeof token === "function") {
        void this.#sendAfterToken(token);
      } else {
        this.#send(token);
      }
    } catch (reason) {
      this.#fail(reason);
    }
  }

  /**
   * Handles the response. Like `onFailure`, has no effect after `cancel`, because some transports still report the
   * result of a canceled call.
   */
  onResponse(response: A): void {
    const lease = this.#lease;
    if (this.#isEnded || !lease) {
      return;
    }
    this.markRouted();
    lease.recordResponse();
    // A listener of the "connected" event may have canceled the call.
    if (!this.#isEnded) {
      this.#isEnded = true;
      this.#request.onResponse(response, lease);
    }
  }

  onFailure(reason: unknown): void {
    const lease = this.#lease;
    if (this.#isEnded || !lease) {
      return;
    }
    const failure = this.normalizeFailure(reason, lease);
    if (isStatusFailure(failure) && !isHttpFailure(failure)) {
      this.markRouted();
    }
    this.#end(failure);
    // A listener of the "disconnected" event may have canceled the call.
    if (this.#isEnded) {
      return;
    }
    if (failure instanceof CallFailure && this.#shouldRetryAuth(failure)) {
      this.#authRejections++;
      this.begin();
    } else {
      this.#fail(failure);
    }
  }

  /** Starts measuring how long the connection stays silent. Called again when a queued call is sent. */
  onStart(): void {
    const lease = this.#lease;
    if (lease) {
      this.#responsesBefore = lease.responseCount;
      this.#startedAt = lease.transport.silentMs ? 0 : now();
    }
  }

  /** Records that the method has reached a broker. */
  markRouted(): void {
    const { path } = this.#request;
    if (path !== undefined) {
      this.#context.routedPaths.add(path);
    }
  }

  /** Normalizes a failure that occurred on `lease`, and redacts secrets from it. */
  normalizeFailure(reason: unknown, lease: Lease): unknown {
    const { path } = this.#request;
    const isRouted = path === undefined || this.#context.routedPaths.has(path);
    return reason instanceof CallFailure
      ? lease.reclassifyFailure(redact(normalizeStatus(reason), this.#context.credentials.redact), isRouted)
      : reason;
  }

  cancel(): void {
    if (!this.#isEnded) {
      this.#isEnded = true;
      if (this.#handle?.isUnsent?.()) {
        // Time in the queue says nothing about the connection.
        this.onStart();
      }
      this.#handle?.cancel();
      this.#end(new CallFailure("aborted", "the call was aborted"));
    }
  }

  #send(authorization: string | undefined): void {
    const { target } = this.#request;
    const { pool } = this.#context;
    this.#authorization = authorization;
    const lease = this.#request.lease?.(pool) ?? pool.lease(target);
    if (this.#isEnded) {
      // Creating a custom transport runs user code, which may have canceled the call.
      lease.release();
      return;
    }
    this.#lease = lease;
    this.onStart();
    this.#request.onSending();
    try {
      const handle = this.#request.send(lease.transport, this.#context.headers(target, authorization), this);
      // The attempt may have failed synchronously and started a retry.
      if (this.#lease === lease) {
        this.#handle = handle;
      }
    } catch (reason) {
      this.onFailure(reason);
    }
  }

  /** Waits for the token and then sends the request. The wait is limited by the call's timeout. */
  async #sendAfterToken(getAuthorization: (signal: AbortSignal) => Promise<string>): Promise<void> {
    const limit = timeLimit(this.#request.timeoutMs);
    this.#handle = { cancel: limit.end };
    try {
      const authorization = await getAuthorization(limit.signal);
      if (!this.#isEnded) {
        this.#throwIfClosed();
        this.#send(authorization);
      }
    } catch (reason) {
      this.#fail(limit.isExpired() ? new CallFailure("unreachable", "timed out waiting for a token") : reason);
    } finally {
      limit.end();
    }
  }

  #throwIfClosed(): void {
    if (this.#context.isClosed()) {
      throw closedError("the client");
    }
  }

  #shouldRetryAuth({ status }: CallFailure): boolean {
    const header = this.#authorization;
    return (
      status === Code.Unauthenticated &&
      header !== undefined &&
      this.#context.credentials.handleRejection(header, this.#authRejections + 1)
    );
  }

  /** Releases the lease and reports the call's failure to the connection. */
  #end(reason: unknown): void {
    const lease = this.#lease;
    const { timeoutMs, isOptional } = this.#request;
    this.#lease = undefined;
    lease?.release(isOptional ? undefined : reason, {
      timeoutMs,
      responsesBefore: this.#responsesBefore,
      startedAt: this.#startedAt,
    });
  }

  #fail(reason: unknown): void {
    if (!this.#isEnded) {
      this.#isEnded = true;
      this.#request.onFailure(reason);
    }
  }
}

/**
 * Wraps a callback-based call in a promise. `createCall` creates the call from the promise's callbacks. When `signal`
 * aborts, the call is canceled and the promise rejects with a `CallFailure` of kind `"aborted"`.
 */
export function runAbortable<T>(
  signal: AbortSignal | undefined,
  createCall: (
    resolve: (response: T) => void,
    reject: (reason: unknown) => void,
  ) => Pick<BrokerCall<never>, "begin" | "cancel">,
): Promise<T> {
  let stopListening: (() => void) | undefined;
  const settled = new Promise<T>((resolve, reject) => {
    const call = createCall(resolve, reject);
    stopListening = onAbort(signal, () => {
      call.cancel();
      reject(new CallFailure("aborted", "the call was aborted", { cause: inheritedReason(signal) }));
    });
    if (!signal?.aborted) {
      call.begin();
    }
  });
  return settled.finally(stopListening);
}
