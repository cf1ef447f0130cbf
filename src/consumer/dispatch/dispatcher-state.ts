/**
 * How far a subscription has stopped. A stop ends exactly one reader (a loop or `run`), and the next reader resumes.
 *
 * | State | Meaning | The reader |
 * | --- | --- | --- |
 * | `running` | No stop is in effect. | takes messages |
 * | `stopping` | No reader has reported the stop yet. | ends, even if it starts later |
 * | `stopped` | A reader has reported the stop. | resumes, if one starts |
 */
export type DispatcherState = "running" | "stopping" | "stopped";

export type DispatcherEvent =
  /** The application has requested a stop. */
  | "stop"
  | "readerStart"
  /** A reader has returned, and not because of an error, its time limit or its signal. */
  | "readerEnd";

const transitions: Readonly<Record<DispatcherState, Partial<Record<DispatcherEvent, DispatcherState>>>> = {
  running: { stop: "stopping" },
  stopping: { readerEnd: "stopped" },
  stopped: { stop: "stopping", readerStart: "running" },
};

/** An event without a transition leaves the state unchanged. */
export function nextState(state: DispatcherState, event: DispatcherEvent): DispatcherState {
  return transitions[state][event] ?? state;
}

/** Whether readers receive no more messages. */
export function isStopped(state: DispatcherState): boolean {
  return state !== "running";
}
