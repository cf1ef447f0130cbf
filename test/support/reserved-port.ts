import { claimPortBlock } from "../../src/testing/server/ports.ts";

let claim: ReturnType<typeof claimPortBlock> | undefined;

/**
 * Returns a port that no embedded broker and no other test process selects until this process exits. The embedded
 * brokers' own claim is not enough, because it ends when the last broker closes.
 */
export async function reservedPort(): Promise<number> {
  claim ??= claimPortBlock();
  return (await claim).next();
}
