import process from "node:process";
import { type Rpc, startBroker } from "../../../src/entries/testing.ts";

// The embedded broker in a process of its own, so that what it holds is not taken for the client's. See `idleSubscriptions`.

/** What this process is asked for. It answers each with a message: the broker's URL, or how often the RPC was called. */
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
// The tests have gone.
process.on("disconnect", () => process.exit());
