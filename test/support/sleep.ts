/** Unlike `node:timers/promises`, this also works in browsers and Workers, and with fake timers. */
export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
