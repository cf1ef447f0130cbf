/** A callback that is due at a point in virtual time. */
interface ClockEvent {
  readonly at: number;
  /** Orders events that are due at the same time. */
  readonly sequence: number;
  callback: (() => void) | undefined;
}

/** The wall-clock time at which every simulation starts. */
export const epochMs: number = Date.UTC(2030, 0, 1);

/** More events than this without any progress of time means that the code under test is spinning. */
const maxEventsPerInstant = 1_000_000;

/**
 * The virtual clock that all processes of a simulation share. It is not built on a fake timer library, because those
 * round to whole milliseconds, which is too coarse for the network.
 */
export class Clock {
  /** Milliseconds since the simulation started. */
  now = 0;
  /** A binary min-heap. */
  readonly #events: ClockEvent[] = [];
  #sequence = 0;
  #eventsAtThisInstant = 0;

  /** Schedules `callback` and returns a function that cancels it. */
  at(time: number, callback: () => void): () => void {
    const event: ClockEvent = { at: Math.max(time, this.now), sequence: this.#sequence++, callback };
    this.#push(event);
    return () => {
      event.callback = undefined;
    };
  }

  after(ms: number, callback: () => void): () => void {
    return this.at(this.now + ms, callback);
  }

  /** Advances to the next event and runs it. Returns `false` if no event is left. */
  step(): boolean {
    for (let event = this.#pop(); event; event = this.#pop()) {
      if (event.callback) {
        this.#eventsAtThisInstant = event.at === this.now ? this.#eventsAtThisInstant + 1 : 0;
        if (this.#eventsAtThisInstant > maxEventsPerInstant) {
          throw new Error(`livelock: the clock is stuck at ${this.now} ms`);
        }
        this.now = event.at;
        event.callback();
        return true;
      }
    }
    return false;
  }

  #push(event: ClockEvent): void {
    const events = this.#events;
    let index = events.length;
    while (index > 0) {
      const parentIndex = (index - 1) >> 1;
      const parent = events[parentIndex] as ClockEvent;
      if (!isBefore(event, parent)) {
        break;
      }
      events[index] = parent;
      index = parentIndex;
    }
    events[index] = event;
  }

  #pop(): ClockEvent | undefined {
    const events = this.#events;
    const first = events[0];
    const last = events.pop();
    if (!last || last === first) {
      return first;
    }
    let index = 0;
    for (;;) {
      const [left, right] = [events[2 * index + 1], events[2 * index + 2]];
      const child = left && right && isBefore(right, left) ? right : left;
      if (!child || !isBefore(child, last)) {
        break;
      }
      events[index] = child;
      index = 2 * index + (child === left ? 1 : 2);
    }
    events[index] = last;
    return first;
  }
}

function isBefore(a: ClockEvent, b: ClockEvent): boolean {
  return a.at === b.at ? a.sequence < b.sequence : a.at < b.at;
}
