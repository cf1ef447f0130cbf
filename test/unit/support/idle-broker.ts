import process from "node:process";
import { type Rpc, startBroker } from "../../../src/entries/testing.ts";

// Runs the embedded broker in a separate process, to exclude its memory from measurements. See `idleSubscriptions`.

/** A request from the parent process. The reply is the broker's URL, or the number of calls to the RPC. */
export type Question = { topics: string[] } | { callsOf: Rpc };

const broker = await startBroker();

process.on("message", async (question: Question) => {
  if ("topics" in question) {
    await Promise.all(question.topics.map((topic) => broker.createTopic(topic)));
    process.send?.(broker.urls[0]);
  } else {
    process.send?.(broker.calls(question.callsOf));
  }
});
// Exit with the parent process.
process.on("disconnect", () => process.exit());
