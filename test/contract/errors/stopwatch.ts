const tickMs = 50;

/**
 * Starts a stopwatch that excludes time in which the process was not running, because no call can complete then. The
 * returned function stops it and returns the elapsed milliseconds.
 */
export function startStopwatch(): () => number {
  let ticks = 0;
  const timer = setInterval(() => void ticks++, tickMs);
  return () => {
    clearInterval(timer);
    return ticks * tickMs;
  };
}
