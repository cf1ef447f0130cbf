/** A latency histogram, accurate to 0.5%. Its memory use does not grow with the number of samples. */
export interface Latencies {
  add(ms: number): void;
  readonly count: number;
  /** Returns the latency at a percentile, in milliseconds. The 100th percentile is the maximum latency. */
  percentile(percent: number): number;
  /** Returns the number of samples in each bucket. `borders` lists the exclusive upper bounds in ascending order. */
  between(borders: readonly number[]): number[];
}

const shortest = 0.001;
const step = Math.log(1.01);

export function createLatencies(): Latencies {
  const counts: number[] = [];
  let count = 0;
  let longest = 0;
  const timeOf = (index: number) => shortest * Math.exp(index * step);

  return {
    add(ms) {
      const index = Math.max(0, Math.round(Math.log(Math.max(ms, shortest) / shortest) / step));
      counts[index] = (counts[index] ?? 0) + 1;
      longest = Math.max(longest, ms);
      count++;
    },
    get count() {
      return count;
    },
    percentile(percent) {
      const wanted = Math.ceil((count * percent) / 100);
      let passed = 0;
      const index = counts.findIndex((some = 0) => {
        passed += some;
        return passed >= wanted;
      });
      return percent === 100 || index < 0 ? longest : Math.min(longest, timeOf(index));
    },
    between(borders) {
      const sums = borders.map(() => 0);
      counts.forEach((some, index) => {
        const at = borders.findIndex((border) => timeOf(index) < border);
        if (at >= 0) {
          sums[at] = (sums[at] as number) + some;
        }
      });
      return sums;
    },
  };
}
