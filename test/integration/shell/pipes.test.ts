import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { json } from "../../../src/entries/main.ts";
import { broker, environment, newTopic, subscribed, subscriptionsOf, texts } from "../../support/cli-broker.ts";
import { shell } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";
import { withoutGeneratedId } from "../../support/predictable-sends.ts";

test("round-trips arbitrary bytes through produce and consume --raw", async () => {
  const topic = await newTopic();
  const input = Buffer.from([...Array(256).keys(), 10, 0xc3, 10, 10, 13, 10].filter((byte) => byte !== 13));
  const copy = await mkdtemp(join(tmpdir(), "danube-consume-"));
  await writeFile(join(copy, "in"), input);
  const lines = input.toString("latin1").split("\n").length - 1;
  const ended = shell(`danube-js consume ${topic} --raw --count ${lines} > ${copy}/out`, environment());
  await subscribed(topic);
  expect(await shell(`danube-js produce ${topic} --encoding binary --quiet < ${copy}/in`, environment())).toMatchObject(
    {
      code: 0,
    },
  );
  expect((await ended).code).toBe(0);
  expect((await readFile(join(copy, "out"))).equals(input)).toBe(true);
  await rm(copy, { recursive: true });
});

test("copies binary payloads, keys and attributes between topics through a pipe", async () => {
  const [topic, copy] = [await newTopic(), await newTopic()];
  const ended = shell(
    `danube-js consume ${topic} --subscription copy --count 3 --json | danube-js produce ${copy} --format messages`,
    environment(),
  );
  await subscribed(topic);
  const sent = [
    { payload: Uint8Array.of(0xff, 0), key: "k", attributes: { source: "test" } },
    { payload: '\ufeffa "b"\n', attributes: {} },
    { payload: "", key: "漢", attributes: {} },
  ];
  for (const { payload, ...rest } of sent) {
    await broker.publish(topic, payload, rest);
  }
  expect((await ended).code).toBe(0);
  const bytes = ({ payload, key, attributes }: (typeof sent)[number]) => [
    Buffer.from(payload),
    key,
    withoutGeneratedId(attributes as Record<string, string>),
  ];
  const copied = broker.messages(copy) as unknown as typeof sent;
  expect(copied.map(bytes)).toEqual(sent.map(bytes));
});

describe("consume with a pipe as standard output", () => {
  test.each(["head -n 3", "{ sleep 0.3; for i in 1 2 3; do read -r line; echo $line; done; }"])(
    "exits quietly when the downstream command exits: %s",
    async (reader) => {
      const topic = await newTopic();
      const consumeCommand = `danube-js consume ${topic} --subscription work`;
      await shell(`${consumeCommand} --for 1ms`, environment());
      const jobs = Array.from({ length: 12 }, (_, i) => `job ${i}`);
      for (const job of jobs) {
        await broker.publish(topic, job);
      }
      const first = await shell(`set -o pipefail; ${consumeCommand} | ${reader}`, environment());
      expect(first).toEqual({
        code: 0,
        stdout: "job 0\njob 1\njob 2\n",
        stderr: `subscribed to ${topic} as work (shared); press Ctrl-C to stop\n`,
      });
      const next = await shell(`${consumeCommand} --count 9 | cat`, environment());
      expect(next.stdout.trimEnd().split("\n")).toEqual(jobs.slice(3));
    },
  );

  test("does not block on a message that exceeds the pipe, after the downstream command has exited", async () => {
    const topic = await newTopic();
    const consumeCommand = `danube-js consume ${topic} --subscription work --quiet`;
    await shell(`${consumeCommand} --for 1ms`, environment());
    const large = "x".repeat(200_000);
    for (const payload of ["small", large]) {
      await broker.publish(topic, payload);
    }
    expect(await shell(`set -o pipefail; ${consumeCommand} | head -n 1`, environment())).toMatchObject({ code: 0 });
    expect((await shell(`${consumeCommand} --count 1 | wc -c`, environment())).stdout.trim()).toBe("200001");
  });

  test("exits although an idle consumer writes to the same pipe", async () => {
    const topics = [await newTopic(), await newTopic()];
    const consumeCommands = topics.map((topic) => `danube-js consume ${topic} --subscription work --quiet`);
    const ended = shell(`{ ${consumeCommands.join(" & ")}; wait; } | head -n 2`, environment());
    for (const topic of topics) {
      await subscribed(topic);
      await broker.publish(topic, "one");
    }
    expect(await ended).toMatchObject({ code: 0, stdout: "one\none\n" });
  });

  test("deletes its temporary subscription when the downstream command exits", async () => {
    const topic = await newTopic();
    const sign = join(tmpdir(), `danube-read-${process.pid}`);
    const reader = `while [ ! -e ${sign} ]; do sleep 0.1; done; rm ${sign}`;
    const ended = shell(`set -o pipefail; danube-js consume ${topic} -q | { ${reader}; }`, environment());
    await subscribed(topic);
    await writeFile(sign, "");
    expect(await ended).toMatchObject({ code: 0, stderr: "" });
    expect(await subscriptionsOf(topic)).toEqual([]);
  });

  test("exits after the --for duration even if the pipe is never read", async () => {
    const topic = await newTopic();
    const consumeCommand = `danube-js consume ${topic} --subscription work --quiet`;
    const ended = shell(`{ ${consumeCommand} --for 2s; echo "ended with $?" >&2; } | sleep 8`, environment());
    await subscribed(topic);
    await broker.publish(topic, "one");
    expect((await ended).stderr).toBe("ended with 0\n");
    expect((await shell(`${consumeCommand} --count 1`, environment())).stdout).toBe("one\n");
  });
});

test("copies messages and their metadata to another cluster", async () => {
  const topic = "/default/orders";
  const [from, to] = [await createFixture({ brokers: 3 }), await createFixture()];
  const versions = ["a", "b"].map((title) => json("orders", { schema: { title }, register: "evolve" }));
  // Make the version numbers differ in the target cluster.
  await to.danube.schemas.register("orders", { type: "json_schema", definition: { title: "b" } });
  const { send } = await from.danube.createProducer({ topic, dispatch: "reliable" });
  for (const schema of [...versions, ...versions]) {
    await (await from.danube.createProducer({ topic, schema })).send({ id: 1 }, { key: "é" });
    await Promise.all(
      ["", "\ufeffa\r\n", Uint8Array.of(0xff, 0)].map((payload) => send(payload, { attributes: { a: "\n" } })),
    );
  }
  const copy = `danube-js consume ${topic} -b ${from.broker.urls} --from beginning --until-end --json | danube-js produce ${topic} --endpoint ${to.broker.urls} --json -r`;
  expect(await shell(`set -o pipefail; ${copy}`)).toMatchObject({ code: 0 });
  expect(to.broker.messages(topic)).toMatchObject(
    from.broker.messages(topic).map(({ payload, key, attributes, publishTime, schemaVersion }) => ({
      payload,
      key,
      attributes: {
        ...withoutGeneratedId(attributes),
        "x-original-publish-time": new Date(Number(publishTime)).toISOString(),
      },
      schemaVersion: schemaVersion && 3 - schemaVersion,
    })),
  );
  expect(await from.admin.subscriptions.list(topic)).toEqual([]);
});

describe("unwritable standard output", () => {
  test("exits 1 when the disk is full", async () => {
    const { code, stderr } = await shell("danube-js --help > /dev/full");
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: cannot write to standard output: .*ENOSPC/);
  });

  test("exits 1, and does not acknowledge the message, when only part of a write fits", async () => {
    const topic = await newTopic();
    const folder = await mkdtemp(join(tmpdir(), "danube-full-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const consumeCommand = `danube-js consume ${topic} --subscription work --count 1 --quiet`;
    await shell(`${consumeCommand} --for 1ms`, environment());
    const payload = "x".repeat(2_000);
    await broker.publish(topic, payload);
    for (const command of [consumeCommand, "danube-js help produce"]) {
      const { code, stderr } = await shell(`ulimit -f 1; ${command} > ${folder}/out`, environment());
      expect(code).toBe(1);
      expect(stderr).toMatch(/^danube: cannot write to standard output: .*EFBIG/);
    }
    expect((await shell(consumeCommand, environment())).stdout).toBe(`${payload}\n`);
  });

  test("exits 0 when the reader closes the pipe early", async () => {
    expect(await shell("set -o pipefail; danube-js --help | head -n 1")).toEqual({
      code: 0,
      stdout: "danube-js COMMAND [OPTIONS]\n",
      stderr: "",
    });
  });
});

describe("unwritable standard error", () => {
  test.each(["2>&-", "2>/dev/full", "2>&1 | true"])(
    "publishes all lines and exits with the correct code: %s",
    async (redirect) => {
      const topic = await newTopic();
      const produce = `danube-js produce ${topic} --broker ${broker.urls[0]}`;
      expect(await shell(`set -o pipefail; printf 'a\\nb\\n' | ${produce} ${redirect}`)).toMatchObject({ code: 0 });
      expect(texts(topic)).toEqual(["a", "b"]);
      expect(await shell(`set -o pipefail; printf 'a\\n' | ${produce} --key-from field:2 ${redirect}`)).toMatchObject({
        code: 1,
      });
    },
  );
});

test("escapes control characters on a terminal unless --raw is set", async () => {
  const topic = await newTopic();
  const onTerminal = (options: string) =>
    shell(`script -qec "$NODE $MAIN consume ${topic} --count 1 ${options}" /dev/null`, environment());
  const output = onTerminal("");
  await subscribed(topic);
  await broker.publish(topic, "\x1b[2J gone \x9b");
  expect((await output).stdout.split("\r\n")).toEqual([
    `subscribed to ${topic} from the next message; press Ctrl-C to stop`,
    "\\x1b[2J gone \\x9b",
    `1 message from ${topic}`,
    "",
  ]);
  const raw = onTerminal("--raw --quiet");
  await subscribed(topic);
  await broker.publish(topic, "\x1b[0m");
  expect((await raw).stdout).toBe("\x1b[0m\r\n");
  for (const format of ["--json", "-o jsonl"]) {
    const line = onTerminal(`${format} --quiet`);
    await subscribed(topic);
    await broker.publish(topic, "it\x92s");
    expect((await line).stdout).toContain('"payload":"it\\u0092s"');
  }
});
