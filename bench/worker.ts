// A Worker that sends for as long as a request asks for, and answers with what came of it.
import { connect } from "../src/entries/edge.ts";
import { startLoad, type Way, ways } from "./loads.ts";

/** What a request asks for. */
export interface WorkerOrder {
  brokers: string[];
  /** The name of the way to send. */
  way: string;
  settleMs: number;
  seconds: number;
}

export interface WorkerAnswer {
  /** Messages that were acknowledged within the seconds. */
  messages: number;
  tookMs: number;
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

async function work({ brokers, way, settleMs, seconds }: WorkerOrder): Promise<WorkerAnswer> {
  const danube = connect({ brokers });
  try {
    const load = await startLoad(danube, ways.find(({ name }) => name === way) as Way);
    await pause(settleMs);
    // The clock of a Worker goes on when something has come in, as the end of a pause has.
    const before = { at: Date.now(), count: load.acknowledged() };
    await pause(seconds * 1_000);
    const answer = { messages: load.acknowledged() - before.count, tookMs: Date.now() - before.at };
    await load.stop();
    return answer;
  } finally {
    await danube.close({ timeoutMs: 0 });
  }
}

export default {
  async fetch(request: Request): Promise<Response> {
    return Response.json(await work((await request.json()) as WorkerOrder));
  },
};
