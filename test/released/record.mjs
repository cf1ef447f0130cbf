// Helpers for the `stored/write.mjs` scripts, which write their files to the current directory.
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { promisify } from "node:util";

export function save(file, value) {
  const json = JSON.stringify(value, (_, one) => (typeof one === "bigint" ? String(one) : one), 2);
  writeFileSync(file, `${json}\n`);
}

/** Returns the messages of a topic as the embedded broker received them. The payloads must be text. */
export function messagesOf(broker, topic) {
  return broker.messages(topic).map(({ producer, publishTime, key, attributes, schemaId, schemaVersion, text }) => {
    return { topic, producer, publishTime, key, attributes, schemaId, schemaVersion, text };
  });
}

/** Returns all versions of a subject, oldest first. */
export async function versionsOf({ schemas }, subject) {
  const { schemaId, version: latest } = await schemas.latest(subject);
  const versions = await Promise.all(Array.from({ length: latest }, (_, i) => schemas.get(schemaId, i + 1)));
  return versions.map(({ type, version, definition }) => ({ subject, schemaId, version, type, definition }));
}

/** Saves the output of `danube consume --json` for the first `count` messages of a topic. */
export async function saveDump(file, broker, topic, count, flags = []) {
  const cli = "node_modules/@danube-messaging/client/dist/src/cli/main.js";
  const args = [cli, "consume", topic, "--broker", broker.urls[0], "--from", "beginning", "--count", count, "--json"];
  writeFileSync(file, (await promisify(execFile)(process.execPath, [...args, ...flags])).stdout);
}

/** Saves a checkpoint for each value, and returns the messages as the broker redelivers them to the next consumer. */
export async function checkpointsOf(broker, connect, values) {
  const stored = {};
  for (const [name, value] of Object.entries(values)) {
    const job = { topic: `/default/jobs-${name}`, subscription: "render" };
    await broker.createTopic(job.topic);
    const first = connect({ brokers: broker.urls, onEvent() {} });
    const jobs = await first.subscribe(job);
    await (await first.createProducer({ topic: job.topic })).send("manual.pdf");
    const fail = (_, { checkpoint }) => checkpoint(value).then(() => Promise.reject(new Error("interrupted")));
    await jobs.run(fail, { retries: 0, limit: 1 });
    await first.close();

    // `message.attributes` omits the checkpoint, so read it from the stream.
    async function* recorded(stream) {
      for await (const delivered of stream) {
        stored[name] = { ...messagesOf(broker, job.topic)[0], attributes: { ...delivered.attributes } };
        yield delivered;
      }
    }
    const record = (next) => async (request) => {
      const response = await next(request);
      return response.stream ? { ...response, message: recorded(response.message) } : response;
    };
    const second = connect({ brokers: broker.urls, onEvent() {}, interceptors: [record] });
    await (await second.subscribe(job)).run(() => {}, { limit: 1 });
    await second.close();
  }
  return stored;
}
