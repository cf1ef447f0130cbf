/** A queue in which flows take turns, so that a flow with a long backlog does not delay the others. */
export interface FairQueue<T> {
  add(flow: object, item: T): void;
  /** Returns the oldest item of `flow` without removing it. Default: the flow whose turn it is. */
  peek(flow?: object): T | undefined;
  /** Records that `flow` has sent `bytes`. Its turn ends once it has sent its share. */
  charge(flow: object, bytes: number): void;
  /** Removes an item. Returns whether it was queued. */
  delete(flow: object, item: T): boolean;
  has(flow: object, item: T): boolean;
  size(): number;
  toArray(): T[];
}

/** Number of bytes that a flow may send per turn. */
const turnBytes = 4_096;

export function createFairQueue<T>(): FairQueue<T> {
  // In the order of their turns. A flow without items is removed.
  const flows = new Map<object, Set<T>>();
  let size = 0;
  let sentInTurn = 0;

  return {
    add(flow, item) {
      flows.set(flow, (flows.get(flow) ?? new Set<T>()).add(item));
      size++;
    },
    peek: (flow) => (flow ? flows.get(flow) : flows.values().next().value)?.values().next().value,
    charge(flow, bytes) {
      const items = flows.get(flow);
      sentInTurn += bytes;
      if (items && sentInTurn >= turnBytes && flows.size > 1) {
        sentInTurn = 0;
        flows.delete(flow);
        flows.set(flow, items);
      }
    },
    delete(flow, item) {
      const items = size > 0 ? flows.get(flow) : undefined;
      if (!items?.delete(item)) {
        return false;
      }
      if (items.size === 0) {
        flows.delete(flow);
      }
      size--;
      return true;
    },
    has: (flow, item) => flows.get(flow)?.has(item) ?? false,
    size: () => size,
    toArray: () => [...flows.values()].flatMap((items) => [...items]),
  };
}
