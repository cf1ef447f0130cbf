import process from "node:process";
import { type Rpc, startBroker } from "../../src/entries/testing.ts";

// Runs the embedded broker in a separate process, to exclude its memory from measurements. See `idleSubscriptions`.

/** A request from the parent process. The reply is the broker's URL, or the number of calls to the RPC. */
export type BrokerQuery = { topics: string[] } | { callsOf: Rpc };

const broker = await startBroker();

process.on("message", async (query: BrokerQuery) => {
  if ("topics" in query) {
    await Promise.all(query.topics.map((topic) => broker.createTopic(topic)));
    process.send?.(broker.urls[0]);
  } else {
    process.send?.(broker.calls(query.callsOf));
  }
});
// Exit with the parent process.
process.on("disconnect", () => process.exit());
