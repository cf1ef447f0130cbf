import { unlessAborted } from "../../lib/abort.ts";
import { waitFor } from "../../lib/timeout.ts";

/** A message that may have ended earlier processes. */
export interface Suspect {
  /** Called if other suspects are about to start during its turn. They wait for the result, which must not reject. */
  onShared(): Promise<void>;
}

/**
 * Lets suspects run one at a time, so that a crash is blamed on only one of them. Handlers may be slow, or may wait for
 * each other, so all suspects share a turn once one has waited too long. Later ones join that turn while it lasts.
 */
export class SuspectTurns {
  readonly #running = new Set<Suspect>();
  /** The waiting suspects in arrival order, and the functions that wake them. */
  readonly #waiting = new Map<Suspect, () => void>();
  /** Set while the turn is shared. Resolves once its first holder has been notified. */
  #sharing: Promise<unknown> | undefined;

  /** Resolves with the kind of turn, or with `undefined` if `signal` ends the wait. Call `end` after a turn. */
  async take(suspect: Suspect, maxWaitMs: number, signal: AbortSignal): Promise<"alone" | "shared" | undefined> {
    if (this.#running.size === 0 || this.#sharing) {
      this.#running.add(suspect);
    } else {
      await waitFor(unlessAborted(new Promise<void>((wake) => this.#waiting.set(suspect, wake)), signal), maxWaitMs);
    }
    if (this.#waiting.has(suspect)) {
      if (signal.aborted) {
        this.#waiting.delete(suspect);
        return undefined;
      }
      this.#sharing = Promise.all(Array.from(this.#running, (holder) => holder.onShared()));
      this.#admit(this.#waiting.size);
    }
    const sharing = this.#sharing;
    await sharing;
    return sharing ? "shared" : "alone";
  }

  end(suspect: Suspect): void {
    if (this.#running.delete(suspect) && this.#running.size === 0) {
      this.#sharing = undefined;
      this.#admit(1);
    }
  }

  #admit(count: number): void {
    for (const [suspect, wake] of [...this.#waiting].slice(0, count)) {
      this.#waiting.delete(suspect);
      this.#running.add(suspect);
      wake();
    }
  }
}

const turnsByScope = /* @__PURE__ */ new WeakMap<object, SuspectTurns>();

/**
 * Returns the turns of the process, because a crash ends the handlers of all its subscriptions. A Worker's request has
 * its own, because it can end at any time, and must not wake another request.
 */
export function turnsOf(request: object | undefined): SuspectTurns {
  const scope = request ?? globalThis;
  const turns = turnsByScope.get(scope) ?? new SuspectTurns();
  turnsByScope.set(scope, turns);
  return turns;
}
