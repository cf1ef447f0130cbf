import { expect, test } from "vitest";
import { getCallerMessages, runAsCaller } from "../../../src/consumer/dispatch/caller-context.ts";

test.for([true, false])(
  "a run that a handler starts retains its message only until it is complete (%s)",
  async (isComplete) => {
    const [outer, inner] = [
      { delivery: {} as never, isComplete: () => isComplete },
      { delivery: {} as never, isComplete: () => false },
    ];
    const messages = await runAsCaller({ messages: [outer] }, () =>
      runAsCaller({ messages: [inner] }, getCallerMessages),
    );
    expect(messages).toEqual(isComplete ? [inner] : [outer, inner]);
  },
);
