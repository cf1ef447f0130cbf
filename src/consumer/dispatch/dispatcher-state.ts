/**
 * How far a subscription has stopped. A stop ends exactly one reader (a loop or `run`), and the next reader resumes.
 *
 * | State | Meaning | The reader |
 * | --- | --- | --- |
 * | `running` | No stop is in effect. | takes messages |
 * | `draining` | A key-shared consumer is stopping, and its last messages may still arrive. | takes messages |
 * | `flushing` | They have arrived. | ends when none is left |
 * | `settling` | The reader of a drain has ended, but messages may await a manual ack. | |
 * | `stopping` | No reader has reported the stop yet. | ends, even if it starts later |
 * | `stopped` | A reader has reported the stop. | resumes, if one starts |
 */
export type DispatcherState = "running" | "draining" | "flushing" | "settling" | "stopping" | "stopped";

export type DispatcherEvent =
  /** The application has requested a stop. */
  | "stop"
  /** The client ends a drain or a close. Unlike `stop`, this does not apply to a further reader. */
  | "halt"
  | "drain"
  | "lastMessage"
  | "readerStart"
  /** A reader has returned, and not because of an error, its time limit or its signal. */
  | "readerEnd";

const transitions: Readonly<Record<DispatcherState, Partial<Record<DispatcherEvent, DispatcherState>>>> = {
  running: { stop: "stopping", halt: "stopping", drain: "draining" },
  draining: { stop: "stopping", halt: "stopping", readerEnd: "settling", lastMessage: "flushing" },
  flushing: { stop: "stopping", halt: "stopping", readerEnd: "settling" },
  settling: { stop: "stopping", halt: "stopped" },
  stopping: { readerEnd: "stopped" },
  stopped: { stop: "stopping", readerStart: "running" },
};

/** An event without a transition leaves the state unchanged. */
export function nextState(state: DispatcherState, event: DispatcherEvent): DispatcherState {
  return transitions[state][event] ?? state;
}

/** Whether readers receive no more messages. */
export function isStopped(state: DispatcherState): boolean {
  return state === "stopping" || state === "stopped";
}
