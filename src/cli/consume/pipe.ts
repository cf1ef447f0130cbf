import { closeSync, constants, fstatSync, lstatSync, openSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { Socket } from "node:net";
import process from "node:process";
import { setImmediate } from "node:timers";
import { sleep } from "../../lib/timers.ts";

// Data written to a pipe stays buffered until the reader consumes it, and is lost if the reader exits first. Node does
// not report when the data is read or when the reader exits. On Linux, a process can reopen its pipe to check for
// unread data, and can find the readers in /proc.

/** The pipe connected to standard output. */
export interface PipeWatcher extends Disposable {
  /** Aborts when the reader exits. */
  readonly readerExited: AbortSignal;
  /** Call this before each write of `length` bytes. */
  beforeWrite(length: number): void;
  /** Waits until the pipe is drained, the reader exits or `signal` aborts. Resolves with whether all data was read. */
  waitForDrain(signal: AbortSignal): Promise<boolean>;
}

const stdoutPath = "/proc/self/fd/1";
const maxWaitMs = 20;
const pollIntervalMs = 100;
/** The capacity that every Linux pipe has. */
const minPipeBytes = 4_096;

/** Starts monitoring the output pipe. Returns `undefined` if standard output is not a pipe or cannot be inspected. */
export function watchOutputPipe(): PipeWatcher | undefined {
  // Deno and Bun provide the same APIs, but not the behavior that `isEmpty` relies on.
  const isNode = !(process.versions["deno"] || process.versions["bun"]);
  if (!isNode || process.platform !== "linux" || !fstatSync(1).isFIFO() || !canReopen()) {
    return undefined;
  }
  const { isEmpty, close } = createPipeProbe();
  const readerExited = new AbortController();
  const pipe = readlinkSync(stdoutPath);
  let readers = findReaders(pipe);
  // A reader is not visible in /proc if it belongs to another user or runs outside this container. Its exit is then
  // detected only by the next write, so do not wait for the pipe to drain.
  const isWatched = readers.length > 0;
  const timer = setInterval(() => {
    // Another writer of the pipe would take an idle probe for a reader.
    close();
    readers = readers.filter((fdPath) => isReader(fdPath, pipe) ?? isRunning(fdPath));
    if (readers.length === 0) {
      readers = findReaders(pipe);
    }
    if (readers.length === 0) {
      clearInterval(timer);
      readerExited.abort();
    }
  }, pollIntervalMs);
  if (!isWatched) {
    clearInterval(timer);
  }
  return {
    readerExited: readerExited.signal,
    beforeWrite(length) {
      // The probe is a reader too. After the real one has exited, a write would succeed or block, instead of failing.
      if (!isWatched || length > minPipeBytes) {
        close();
      }
    },
    async waitForDrain(signal) {
      // Poll without sleeping at first, because most readers are faster than the shortest timer.
      for (let waitMs = 0.1; !(await isEmpty()); waitMs = Math.min(2 * waitMs, maxWaitMs)) {
        if (readerExited.signal.aborted) {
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
    [Symbol.dispose]() {
      clearInterval(timer);
      close();
    },
  };
}

/** The `/proc/PID/fd/N` paths through which other processes read the pipe. */
function findReaders(pipe: string): string[] {
  const otherPids = readdirSync("/proc").filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  return otherPids.flatMap((pid) => {
    try {
      const fdPaths = readdirSync(`/proc/${pid}/fd`).map((fd) => `/proc/${pid}/fd/${fd}`);
      return fdPaths.filter((fdPath) => isReader(fdPath, pipe));
    } catch {
      // The process belongs to another user, or has exited.
      return [];
    }
  });
}

/**
 * Checks whether the `/proc` file descriptor `fdPath` is a read end of the pipe. Returns `undefined` if access is
 * denied, which happens when the process has switched users, as sudo does.
 */
function isReader(fdPath: string, pipe: string): boolean | undefined {
  try {
    return readlinkSync(fdPath) === pipe && (lstatSync(fdPath).mode & 0o400) !== 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES" ? undefined : false;
  }
}

/** Checks whether a process is still running. An exited process stays in /proc as a zombie until it is reaped. */
function isRunning(fdPath: string): boolean {
  try {
    return !/\) [ZX] /.test(readFileSync(fdPath.replace(/fd.*/, "stat"), "latin1"));
  } catch {
    return false;
  }
}

/** Checks whether the pipe can be reopened. This fails if it belongs to another user or /proc is unavailable. */
function canReopen(): boolean {
  try {
    closeSync(reopenStdout());
    return true;
  } catch {
    return false;
  }
}

const reopenStdout = () => openSync(stdoutPath, constants.O_RDONLY | constants.O_NONBLOCK);

/**
 * Checks whether the pipe is empty without consuming data. With a zero-length read buffer, Node reports ENOBUFS as soon
 * as data is available, and destroys the socket. Otherwise the socket is kept, because opening one costs more than
 * consuming a message.
 */
function createPipeProbe(): { isEmpty(): Promise<boolean>; close(): void } {
  let socket: Socket | undefined;
  function open(): Socket {
    const onread = { buffer: new Uint8Array(0), callback: () => false };
    // Not inline, because the Node types of older Deno versions lack `onread`.
    const options = { fd: reopenStdout(), writable: false, onread };
    return new Socket(options).on("error", () => {});
  }
  return {
    async isEmpty() {
      const probe = socket && !socket.destroyed ? socket.resume() : open();
      socket = probe;
      // Wait two event loop iterations, because the first callback may run before the pipe has been polled.
      await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
      return !probe.pause().destroyed;
    },
    close: () => void socket?.destroy(),
  };
}
