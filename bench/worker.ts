// A Worker that sends messages for the requested duration and responds with the result.
import { connect } from "../src/entries/edge.ts";
import { type SendPattern, sendPatterns, startLoad } from "./workloads.ts";

/** The request body. */
export interface WorkerRequest {
  brokers: string[];
  /** The name of the sending pattern. */
  way: string;
  settleMs: number;
  seconds: number;
}

export interface WorkerResponse {
  /** Number of messages acknowledged during the measurement. */
  messages: number;
  tookMs: number;
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

async function runLoad({ brokers, way, settleMs, seconds }: WorkerRequest): Promise<WorkerResponse> {
  const danube = connect({ brokers });
  try {
    const load = await startLoad(danube, sendPatterns.find(({ name }) => name === way) as SendPattern);
    await pause(settleMs);
    // The clock of a Worker advances only on I/O or a timer, so it is current after a pause.
    const before = { at: Date.now(), count: load.acknowledged() };
    await pause(seconds * 1_000);
    const response = { messages: load.acknowledged() - before.count, tookMs: Date.now() - before.at };
    await load.stop();
    return response;
  } finally {
    await danube.close({ timeoutMs: 0 });
  }
}

export default {
  async fetch(request: Request): Promise<Response> {
    return Response.json(await runLoad((await request.json()) as WorkerRequest));
  },
};
