import { closeSync, constants, fstatSync, lstatSync, openSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { Socket } from "node:net";
import process from "node:process";
import { setImmediate } from "node:timers";
import { sleep } from "../../lib/timers.ts";

// Data written to a pipe stays buffered until the reader consumes it, and is lost if the reader exits first. Node does
// not report when the data is read or when the reader exits. On Linux, a process can reopen its pipe to check for
// unread data, and can find the readers in /proc.

/** The pipe connected to standard output. */
export interface Pipe extends Disposable {
  /** Aborts when the reader exits. */
  readonly gone: AbortSignal;
  /** Waits until the pipe is drained, the reader exits or `signal` aborts. Resolves with whether all data was read. */
  taken(signal: AbortSignal): Promise<boolean>;
}

const itself = "/proc/self/fd/1";
const longestWaitMs = 20;
const watchMs = 100;

/** Starts monitoring the output pipe. Returns `undefined` if standard output is not a pipe or cannot be inspected. */
export function outputPipe(): Pipe | undefined {
  // Deno and Bun provide the same APIs, but not the behavior that `isEmpty` relies on.
  const isNode = !(process.versions["deno"] || process.versions["bun"]);
  if (!isNode || process.platform !== "linux" || !fstatSync(1).isFIFO() || !mayOpen()) {
    return undefined;
  }
  const gone = new AbortController();
  const pipe = readlinkSync(itself);
  let readers = readersOf(pipe);
  // A reader is not visible in /proc if it belongs to another user or runs outside this container. Its exit is then
  // detected only by the next write, so do not wait for the pipe to drain.
  const isWatched = readers.length > 0;
  const watch = setInterval(() => {
    readers = readers.filter((end) => isReader(end, pipe) ?? isRunning(end));
    if (readers.length === 0) {
      readers = readersOf(pipe);
    }
    if (readers.length === 0) {
      clearInterval(watch);
      gone.abort();
    }
  }, watchMs);
  if (!isWatched) {
    clearInterval(watch);
  }
  return {
    gone: gone.signal,
    async taken(signal) {
      // Poll without sleeping at first, because most readers are faster than the shortest timer.
      for (let waitMs = 0.1; !(await isEmpty()); waitMs = Math.min(2 * waitMs, longestWaitMs)) {
        if (gone.signal.aborted) {
          // The reader may have drained the pipe before it exited.
          return isEmpty();
        }
        if (signal.aborted || !isWatched) {
          return !signal.aborted;
        }
        if (waitMs >= 1) {
          await sleep(waitMs, signal);
        }
      }
      return true;
    },
    [Symbol.dispose]: () => clearInterval(watch),
  };
}

/** The `/proc/PID/fd/N` paths through which other processes read the pipe. */
function readersOf(pipe: string): string[] {
  const others = readdirSync("/proc").filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  return others.flatMap((pid) => {
    try {
      const ends = readdirSync(`/proc/${pid}/fd`).map((number) => `/proc/${pid}/fd/${number}`);
      return ends.filter((end) => isReader(end, pipe));
    } catch {
      // The process belongs to another user, or has exited.
      return [];
    }
  });
}

/**
 * Checks whether the `/proc` file descriptor `end` is a read end of the pipe. Returns `undefined` if access is denied,
 * which happens when the process has switched users, as sudo does.
 */
function isReader(end: string, pipe: string): boolean | undefined {
  try {
    return readlinkSync(end) === pipe && (lstatSync(end).mode & 0o400) !== 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES" ? undefined : false;
  }
}

/** Checks whether a process is still running. An exited process stays in /proc as a zombie until it is reaped. */
function isRunning(end: string): boolean {
  try {
    return !/\) [ZX] /.test(readFileSync(end.replace(/fd.*/, "stat"), "latin1"));
  } catch {
    return false;
  }
}

/** Checks whether the pipe can be reopened. This fails if it belongs to another user or /proc is unavailable. */
function mayOpen(): boolean {
  try {
    closeSync(reopened());
    return true;
  } catch {
    return false;
  }
}

const reopened = () => openSync(itself, constants.O_RDONLY | constants.O_NONBLOCK);

/**
 * Checks whether the pipe is empty without consuming data. With a zero-length read buffer, Node reports ENOBUFS as soon
 * as data is available.
 */
function isEmpty(): Promise<boolean> {
  return new Promise((resolve) => {
    const onread = { buffer: new Uint8Array(0), callback: () => false };
    // Not inline, because the Node types of older Deno versions lack `onread`.
    const options = { fd: reopened(), writable: false, onread };
    const socket = new Socket(options);
    const end = (is: boolean) => {
      socket.destroy();
      resolve(is);
    };
    socket.on("error", () => end(false));
    // Wait two event loop iterations, because the first callback may run before the pipe has been polled.
    setImmediate(() => setImmediate(() => end(true)));
  });
}
