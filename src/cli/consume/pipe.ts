import { closeSync, constants, fstatSync, lstatSync, openSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { Socket } from "node:net";
import process from "node:process";
import { setImmediate } from "node:timers";
import { sleep } from "../../lib/sleep.ts";

// What is written to a pipe lies there until its reader takes it, and stays there when the reader goes. Node tells neither. But on Linux
// a program can open its pipe again, and see; and /proc shows which programs read it.

/** The pipe that standard output goes to. */
export interface Pipe extends Disposable {
  /** Aborts when its reader has gone. */
  readonly gone: AbortSignal;
  /** Resolves with whether the reader has taken all that was written: when it has or is gone, or with `signal`. */
  taken(signal: AbortSignal): Promise<boolean>;
}

const itself = "/proc/self/fd/1";
const longestWaitMs = 20;
const watchMs = 100;

/** Nothing where standard output is no pipe, or one that does not show what becomes of it. */
export function outputPipe(): Pipe | undefined {
  // Others than Node have its functions, but not this behaviour of them.
  const isNode = !(process.versions["deno"] || process.versions["bun"]);
  if (!isNode || process.platform !== "linux" || !fstatSync(1).isFIFO() || !mayOpen()) {
    return undefined;
  }
  const gone = new AbortController();
  const pipe = readlinkSync(itself);
  let readers = readersOf(pipe);
  // The reader may be another user's, or outside of a container. Then only the next message tells that it is gone, and none may wait for it.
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
      // Most readers are quicker than any timer.
      for (let waitMs = 0.1; !(await isEmpty()); waitMs = Math.min(2 * waitMs, longestWaitMs)) {
        if (gone.signal.aborted) {
          // It may have read the rest before it went.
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

/** Where other programs have the pipe open to read it: `/proc/PID/fd/N`. */
function readersOf(pipe: string): string[] {
  const others = readdirSync("/proc").filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  return others.flatMap((pid) => {
    try {
      const ends = readdirSync(`/proc/${pid}/fd`).map((number) => `/proc/${pid}/fd/${number}`);
      return ends.filter((end) => isReader(end, pipe));
    } catch {
      // Another user's, or it has ended.
      return [];
    }
  });
}

/** `undefined` where that is not to be seen: a program may have become another user's, as sudo does. */
function isReader(end: string, pipe: string): boolean | undefined {
  try {
    return readlinkSync(end) === pipe && (lstatSync(end).mode & 0o400) !== 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES" ? undefined : false;
  }
}

/** Whether a program goes on: one that has ended is there until the one that started it looks. */
function isRunning(end: string): boolean {
  try {
    return !/\) [ZX] /.test(readFileSync(end.replace(/fd.*/, "stat"), "latin1"));
  } catch {
    return false;
  }
}

/** Not if it belongs to another user, or if there is no /proc. */
function mayOpen(): boolean {
  try {
    closeSync(reopened());
    return true;
  } catch {
    return false;
  }
}

const reopened = () => openSync(itself, constants.O_RDONLY | constants.O_NONBLOCK);

/** Takes nothing out of the pipe: with no room to read into, Node says ENOBUFS as soon as there is something. */
function isEmpty(): Promise<boolean> {
  return new Promise((resolve) => {
    const onread = { buffer: new Uint8Array(0), callback: () => false };
    const socket = new Socket({ fd: reopened(), writable: false, onread });
    const end = (is: boolean) => {
      socket.destroy();
      resolve(is);
    };
    socket.on("error", () => end(false));
    // The first may come before the loop has looked at the pipe.
    setImmediate(() => setImmediate(() => end(true)));
  });
}
