// A Worker that keeps one producer. Each request sends, waits until it is released, and then awaits flush().
import { connect, type Producer } from "@danube-messaging/client";

export type Step = { create: string } | { send: string } | { count: true } | { release: true };

let producer: Producer;
let waiting = 0;
let isReleased = false;

async function sendAndFlush(name: string): Promise<string> {
  let outcome = "acknowledged";
  for (const text of [`${name} first`, `${name} second`]) {
    producer.send(text).catch(() => (outcome = "failed"));
  }
  waiting++;
  while (!isReleased) {
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  await producer.flush();
  return outcome;
}

async function perform(step: Step): Promise<unknown> {
  if ("create" in step) {
    producer = await connect({ brokers: step.create, onEvent() {} }).createProducer({ topic: "/default/orders" });
  }
  isReleased ||= "release" in step;
  return "send" in step ? sendAndFlush(step.send) : waiting;
}

export default {
  fetch: async (request: Request): Promise<Response> => Response.json(await perform((await request.json()) as Step)),
};
