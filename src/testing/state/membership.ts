import { now } from "../../lib/time.ts";
import type { ClusterOptions } from "./options.ts";

/** A real leader notices its role within 10 s, and ranks the brokers at the next load report, up to 30 s later. */
const rankingDelayMs = 40_000;

/** The registered brokers of a cluster, and their leader. Brokers are identified by their index. */
export class Membership {
  readonly #options: ClusterOptions;
  readonly #running: () => number[];
  /** When the registration of each broker that has ever stopped expires, unless it is running again. */
  readonly #expiresAt = new Map<number, number>();
  #leader = 0;
  #rankedAt = Number.NEGATIVE_INFINITY;

  constructor(options: ClusterOptions, running: () => number[]) {
    this.#options = options;
    this.#running = running;
  }

  registered(): number[] {
    const unexpired = [...this.#expiresAt].flatMap(([index, expiresAt]) => (now() < expiresAt ? [index] : []));
    return [...new Set([...this.#running(), ...unexpired])].sort((a, b) => a - b);
  }

  leader(): number | undefined {
    const running = this.#running();
    return running.includes(this.#leader) ? this.#leader : running[0];
  }

  /** Whether the leader has ranked the brokers, without which it cannot reassign an unloaded topic. */
  hasRanking(): boolean {
    return now() >= this.#rankedAt;
  }

  /** Called after a broker has been killed or suspended. */
  onStopped(index: number): void {
    const { dispatch, failoverMs } = this.#options;
    if (dispatch.faults.has("unload-after-election-orphans-topic")) {
      this.#expiresAt.set(index, now() + failoverMs);
      if (index === this.#leader) {
        this.#leader = this.leader() ?? index;
        this.#rankedAt = now() + rankingDelayMs;
      }
    }
  }
}
