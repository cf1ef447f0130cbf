import { closedError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/timeout.ts";
import type { BrokerTransport, Cancelable, Metadata, UnaryCallHandle } from "../../transport/broker-transport.ts";
import { CallFailure } from "../../transport/call-failure.ts";
import * as Code from "../../wire/code.ts";
import type { Credentials } from "../auth/credentials.ts";
import { withPlainStatus } from "../errors/error-trailer.ts";
import { redact } from "../errors/redact.ts";
import type { Lease } from "./connection.ts";
import type { ConnectionPool, Target } from "./connection-pool.ts";

/** State shared by all calls of a client. */
export interface CallContext {
  readonly pool: ConnectionPool;
  readonly credentials: Credentials;
  /** Returns the request headers for a call to `target`. */
  headers(target: Target, authorization: string | undefined): Metadata;
  closed(): boolean;
}

/** A request and its callbacks. Failures are reported as a `CallFailure` or a `DanubeError`; see `BrokerClient`. */
export interface BrokerCallRequest<A> {
  readonly target: Target;
  readonly timeoutMs: number;
  /** Whether to send the call without a token. Set for the call that obtains the token. */
  readonly withoutToken?: boolean | undefined;
  /** Leases a connection. Default: the target's current connection. */
  lease?(pool: ConnectionPool): Lease;
  /** Sends the request, and reports the result to `call`. */
  send(transport: BrokerTransport, header: Metadata, call: BrokerCall<A>): UnaryCallHandle | undefined;
  /** Called just before the request is sent. After this point, a failed request may still have reached the broker. */
  onSending(): void;
  /** Called with the response. The callee must release `lease`. */
  onAnswer(answer: A, lease: Lease): void;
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
  #refusals = 0;
  #answersBefore = 0;
  #beganAt = 0;
  #lease: Lease | undefined;
  #running: UnaryCallHandle | undefined = undefined;
  #over = false;

  constructor(context: CallContext, request: BrokerCallRequest<A>) {
    this.#context = context;
    this.#request = request;
  }

  begin(): void {
    const { target, withoutToken } = this.#request;
    try {
      this.#refuseWhenClosed();
      const token = withoutToken ? undefined : this.#context.credentials.authorization(target.url);
      if (this.#over) {
        return;
      }
      if (typeof token === "function") {
        void this.#await(token);
      } else {
        this.#send(token);
      }
    } catch (reason) {
      this.#fail(reason);
    }
  }

  /**
   * Handles the response. Like `onFailure`, has no effect after `cancel`, because some transports still report the
   * result of a cancelled call.
   */
  onAnswer(answer: A): void {
    const lease = this.#lease;
    if (this.#over || !lease) {
      return;
    }
    lease.answered();
    // A listener of the "connected" event may have cancelled the call.
    if (!this.#over) {
      this.#over = true;
      this.#request.onAnswer(answer, lease);
    }
  }

  onFailure(reason: unknown): void {
    const lease = this.#lease;
    if (this.#over || !lease) {
      return;
    }
    const told = this.understood(reason, lease);
    this.#end(told);
    // A listener of the "disconnected" event may have cancelled the call.
    if (this.#over) {
      return;
    }
    if (told instanceof CallFailure && this.#hasOtherToken(told)) {
      // Retry with a new token, or with the other header format.
      this.#refusals++;
      this.begin();
    } else {
      this.#fail(told);
    }
  }

  /** Starts measuring how long the connection stays silent. Called again when a queued call is sent. */
  onStart(): void {
    const lease = this.#lease;
    if (lease) {
      this.#answersBefore = lease.answers;
      this.#beganAt = lease.transport.silentMs ? 0 : now();
    }
  }

  /** Normalizes a failure that occurred on `lease`, and redacts secrets from it. */
  understood(reason: unknown, lease: Lease): unknown {
    return reason instanceof CallFailure
      ? lease.told(redact(withPlainStatus(reason), this.#context.credentials.hide))
      : reason;
  }

  cancel(): void {
    if (!this.#over) {
      this.#over = true;
      if (this.#running?.isUnsent?.()) {
        // Time in the queue says nothing about the connection.
        this.onStart();
      }
      this.#running?.cancel();
      this.#end(new CallFailure("aborted", "the call was aborted"));
    }
  }

  #send(authorization: string | undefined): void {
    const { target } = this.#request;
    const { pool } = this.#context;
    this.#authorization = authorization;
    const lease = this.#request.lease?.(pool) ?? pool.lease(target);
    if (this.#over) {
      // Creating a custom transport runs user code, which may have cancelled the call.
      lease.done();
      return;
    }
    this.#lease = lease;
    this.onStart();
    this.#request.onSending();
    try {
      const running = this.#request.send(lease.transport, this.#context.headers(target, authorization), this);
      // The attempt may have failed synchronously and started a retry.
      if (this.#lease === lease) {
        this.#running = running;
      }
    } catch (reason) {
      this.onFailure(reason);
    }
  }

  /** Waits for the token and then sends the request. The wait is limited by the call's timeout. */
  async #await(ask: (signal: AbortSignal) => Promise<string>): Promise<void> {
    const limit = timeLimit(this.#request.timeoutMs);
    this.#running = { cancel: limit.end };
    try {
      const authorization = await ask(limit.signal);
      if (!this.#over) {
        this.#refuseWhenClosed();
        this.#send(authorization);
      }
    } catch (reason) {
      this.#fail(limit.isOver() ? new CallFailure("unreachable", "timed out waiting for a token") : reason);
    } finally {
      limit.end();
    }
  }

  #refuseWhenClosed(): void {
    if (this.#context.closed()) {
      throw closedError("the client");
    }
  }

  #hasOtherToken(failure: CallFailure): boolean {
    return (
      failure.status === Code.Unauthenticated &&
      this.#authorization !== undefined &&
      this.#context.credentials.refused(this.#authorization, this.#refusals + 1)
    );
  }

  /** Releases the lease and reports the call's failure to the connection. */
  #end(reason: unknown): void {
    const lease = this.#lease;
    const { timeoutMs } = this.#request;
    this.#lease = undefined;
    lease?.done(reason, { timeoutMs, answersBefore: this.#answersBefore, beganAt: this.#beganAt });
  }

  #fail(reason: unknown): void {
    if (!this.#over) {
      this.#over = true;
      this.#request.onFailure(reason);
    }
  }
}
