/** A latency histogram, accurate to 0.5%. Its memory use does not grow with the number of samples. */
export interface LatencyHistogram {
  add(ms: number): void;
  readonly count: number;
  /** Returns the latency at a percentile, in milliseconds. The 100th percentile is the maximum latency. */
  percentile(percent: number): number;
  /** Returns the number of samples in each bucket. `bounds` lists the exclusive upper bounds in ascending order. */
  bucketCounts(bounds: readonly number[]): number[];
}

const minMs = 0.001;
const logStep = Math.log(1.01);

export function createLatencyHistogram(): LatencyHistogram {
  const counts: number[] = [];
  let count = 0;
  let maxMs = 0;
  const latencyAt = (index: number) => minMs * Math.exp(index * logStep);

  return {
    add(ms) {
      const index = Math.max(0, Math.round(Math.log(Math.max(ms, minMs) / minMs) / logStep));
      counts[index] = (counts[index] ?? 0) + 1;
      maxMs = Math.max(maxMs, ms);
      count++;
    },
    get count() {
      return count;
    },
    percentile(percent) {
      const rank = Math.ceil((count * percent) / 100);
      let cumulative = 0;
      const index = counts.findIndex((samples = 0) => {
        cumulative += samples;
        return cumulative >= rank;
      });
      return percent === 100 || index < 0 ? maxMs : Math.min(maxMs, latencyAt(index));
    },
    bucketCounts(bounds) {
      const sums = bounds.map(() => 0);
      counts.forEach((samples, index) => {
        const bucket = bounds.findIndex((bound) => latencyAt(index) < bound);
        if (bucket >= 0) {
          sums[bucket] = (sums[bucket] as number) + samples;
        }
      });
      return sums;
    },
  };
}
