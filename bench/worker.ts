// A Worker that sends messages for the requested duration and responds with the result.
import { connect } from "../src/entries/edge.ts";
import { startLoad, type Way, ways } from "./loads.ts";

/** The request body. */
export interface WorkerOrder {
  brokers: string[];
  /** The name of the sending pattern. */
  way: string;
  settleMs: number;
  seconds: number;
}

export interface WorkerAnswer {
  /** Number of messages acknowledged during the measurement. */
  messages: number;
  tookMs: number;
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

async function work({ brokers, way, settleMs, seconds }: WorkerOrder): Promise<WorkerAnswer> {
  const danube = connect({ brokers });
  try {
    const load = await startLoad(danube, ways.find(({ name }) => name === way) as Way);
    await pause(settleMs);
    // The clock of a Worker advances only on I/O or a timer, so it is current after a pause.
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
