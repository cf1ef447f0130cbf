import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { run } from "../../support/command.ts";
import { refusingPort } from "../../support/refusing-port.ts";

let broker: EmbeddedBroker;
let folder: string;
let topics = 0;

beforeAll(async () => {
  broker = await startBroker();
  folder = await mkdtemp(join(tmpdir(), "danube-command-"));
});
afterAll(async () => {
  await broker.close();
  await rm(folder, { recursive: true });
});

const newTopic = () => `/default/command-${++topics}-end`;
const url = () => broker.urls[0] as string;
const texts = (topic: string) => broker.messages(topic).map(({ text }) => text);
const produce = (topic: string, ...args: string[]) => ["produce", topic, "--broker", url(), ...args];
const file = async (name: string, content: string | Uint8Array) => {
  const path = join(folder, name);
  await writeFile(path, content);
  return path;
};

describe("produce exits 0", () => {
  test("publishes every line of standard input in order and prints a summary", async () => {
    const topic = newTopic();
    const input = Array.from({ length: 2_000 }, (_, i) => `line ${i}`);
    const { code, stdout, stderr } = await run(produce(topic), `${input.join("\n")}\n`);
    expect({ code, stdout }).toEqual({ code: 0, stdout: "" });
    expect(texts(topic)).toEqual(input);
    expect(stderr).toMatch(new RegExp(`^standard input to ${topic}: 2,000 messages, .* messages/s\n$`));
  });

  test("handles CRLF, empty lines, a missing final newline and invalid UTF-8 in a file", async () => {
    const topic = newTopic();
    const path = await file("odd.txt", Buffer.concat([Buffer.from("one\r\n\ntwo é\n"), Buffer.from([0xff, 0xfe])]));
    const { code, stderr } = await run(produce(topic, path));
    expect(code).toBe(0);
    expect(stderr).toMatch(/line 4 of .* is not valid UTF-8 and is sent unchanged; use --encoding/);
    expect(broker.messages(topic).map(({ payload }) => [...payload])).toEqual([
      [...Buffer.from("one")],
      [],
      [...Buffer.from("two é")],
      [0xff, 0xfe],
    ]);
    expect(stderr).toContain(`${path} to ${topic}: 4 messages`);
  });

  test("applies --name, --key, --attribute and --reliable", async () => {
    const topic = newTopic();
    const options = ["--name", "cmd", "--key", "k", "-a", "source=test", "--attribute", "equation=a=b", "--reliable"];
    expect((await run(produce(topic, "-", ...options), "x\ny\n")).code).toBe(0);
    const shared = { attributes: { source: "test", equation: "a=b" }, key: "k", producer: "cmd" };
    expect(broker.messages(topic)).toMatchObject([
      { text: "x", ...shared },
      { text: "y", ...shared },
    ]);
    expect(broker.topics().find((state) => state.topic === topic)?.dispatch).toBe("reliable");
  });

  test("prints nothing with --quiet", async () => {
    const topic = newTopic();
    const ended = await run(produce(topic, "--quiet"), "x\n");
    expect(ended).toEqual({ code: 0, stdout: "", stderr: "" });
    expect(texts(topic)).toEqual(["x"]);
  });

  test("accepts empty input", async () => {
    const topic = newTopic();
    const { code, stderr } = await run(produce(topic));
    expect(code).toBe(0);
    expect(stderr).toContain("0 messages");
  });

  test("reads broker URLs from DANUBE_URL", async () => {
    const topic = newTopic();
    const { code } = await run(["produce", topic], "x\n", {
      DANUBE_URL: `http://127.0.0.1:${await refusingPort()},${url()}`,
    });
    expect(code).toBe(0);
    expect(texts(topic)).toEqual(["x"]);
  });

  test("publishes each line exactly once when the input is larger than the send queue", async () => {
    const topic = newTopic();
    const input = Array.from({ length: 3_000 }, (_, i) => String(i));
    expect((await run(produce(topic, "--order", "none", "--max-in-flight", "64"), input.join("\n"))).code).toBe(0);
    expect(texts(topic).toSorted()).toEqual(input.toSorted());
  });
});

describe("produce exits 1", () => {
  test("prints the error code and URL when no broker is reachable", async () => {
    const unreachableUrl = `http://127.0.0.1:${await refusingPort()}`;
    const args = ["produce", newTopic(), "--broker", unreachableUrl, "--timeout-ms", "200"];
    const { code, stdout, stderr } = await run(args, "x\n");
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
    expect(stderr).toMatch(/^danube: TIMEOUT: /);
    expect(stderr).toContain(unreachableUrl);
  });

  test("reports a missing namespace", async () => {
    const { code, stderr } = await run(produce("/no-such-namespace/topic"), "x\n");
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: NAMESPACE_NOT_FOUND: /);
  });

  test("does not create the topic when the input file is missing", async () => {
    const topic = newTopic();
    const { code, stderr } = await run(produce(topic, join(folder, "missing.txt")));
    expect(code).toBe(1);
    expect(stderr).toContain("missing.txt");
    expect(broker.topics().map((state) => state.topic)).not.toContain(topic);
  });

  test("reports the first failed line and sends no later lines", async () => {
    const topic = newTopic();
    const large = "x".repeat(4_200_000);
    const path = await file("large.txt", `first\n${large}\n${"later\n".repeat(5_000)}`);
    const { code, stderr } = await run(produce(topic, path));
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: line 2: MESSAGE_TOO_LARGE: .*\(not-sent\)$/m);
    expect(stderr).toContain("1 message,");
    expect(stderr).toContain("1 line failed");
    expect(texts(topic)).toEqual(["first"]);
  });

  test("continues after a failed line with --keep-going", async () => {
    const topic = newTopic();
    const large = "x".repeat(4_200_000);
    const { code, stderr } = await run(produce(topic, "--keep-going"), `first\n${large}\nthird\n${large}\nlast\n`);
    expect(code).toBe(1);
    expect(texts(topic)).toEqual(["first", "third", "last"]);
    expect(stderr.match(/^danube: line \d+: MESSAGE_TOO_LARGE/gm)).toEqual([
      "danube: line 2: MESSAGE_TOO_LARGE",
      "danube: line 4: MESSAGE_TOO_LARGE",
    ]);
    expect(stderr).toContain("3 messages");
    expect(stderr).toContain("2 lines failed");
  });

  test("reports a line that the broker rejects, even with --quiet", async () => {
    const topic = newTopic();
    const end = broker.fault({ rpc: "SendMessage", code: 7, message: "no binding grants Produce on Topic" });
    const { code, stderr } = await run(produce(topic, "--quiet"), "x\n");
    end();
    expect(code).toBe(1);
    expect(stderr).toMatch(/^danube: line 1: PERMISSION_DENIED: .*no binding grants.*\(rejected\)\n$/);
  });
});

test("--version matches the npm and JSR package versions", async () => {
  const packages = await Promise.all(["package.json", "deno.json"].map((file) => readFile(file, "utf8")));
  const versions = packages.map((text) => `${JSON.parse(text).version}\n`);
  for (const option of ["--version", "-v"]) {
    const { code, stdout } = await run([option]);
    expect([code, stdout, stdout]).toEqual([0, ...versions]);
  }
});

describe("usage errors", () => {
  test.each<[string, string[], string]>([
    ["a missing command", [], "danube-js COMMAND"],
    ["an unknown command", ["prodcue"], "unknown command prodcue; did you mean produce?"],
    ["an unknown subcommand", ["schema", "gte"], "unknown command schema gte; did you mean schema get?"],
    ["a command name from other tools", ["publish"], "did you mean produce?"],
    ["an Object.prototype property as the command", ["constructor"], "unknown command constructor"],
    ["a missing topic", ["produce"], "missing argument TOPIC"],
    ["too many arguments", ["consume", "/default/t", "b"], "unexpected argument: expected at most 1, received 2"],
    ["an unknown option", ["produce", "/default/t", "--fast"], "unknown option --fast"],
    ["a misspelt option", ["produce", "/default/t", "--relaible"], "did you mean --reliable?"],
    ["an invalid topic", ["produce", "/a//c"], "TOPIC must be a name such as /namespace/topic"],
    ["an invalid number", ["produce", "/default/t", "--max-in-flight", "0"], "--max-in-flight"],
    ["an invalid order", ["produce", "/default/t", "--order", "any"], "--order"],
    ["an invalid attribute", ["produce", "/default/t", "-a", "novalue"], "--attribute"],
    ["an attribute without a name", ["produce", "/default/t", "-a", "=x"], "--attribute"],
    ["conflicting dispatch modes", ["produce", "/default/t", "--reliable", "--non-reliable"], "--non-reliable"],
    ["an invalid URL", ["produce", "/default/t", "--broker", "ftp://x"], "--broker contains an invalid URL"],
    [
      "a token without TLS",
      ["produce", "/default/t", "--broker", "http://x.invalid:6650", "--token", "t"],
      "--allow-insecure",
    ],
    ["quickstart with arguments", ["quickstart", "now"], "unexpected argument: expected at most 0"],
    ["broker with an invalid port", ["broker", "--port", "many"], "--port"],
  ])("exits 2 with a short message for %s", async (_, args, text) => {
    const { code, stdout, stderr } = await run(args, "x\n");
    expect(code).toBe(2);
    expect(stdout + stderr).toContain(text);
    if (args.length > 0) {
      expect(stdout).toBe("");
      expect(stderr).toMatch(/^danube: .*\nRun `danube-js .*--help` for usage\n$/);
    }
  });
});

describe("help", () => {
  test.each([["--help"], ["help"], ["produce --help"], ["help schema register"], ["quickstart -h"], ["broker --help"]])(
    "danube-js %s prints help and exits 0",
    async (args) => {
      const { code, stdout, stderr } = await run(args.split(" "));
      expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
      expect(stdout).toMatch(/^danube-js /);
    },
  );
});

describe("quickstart", () => {
  test("exits 0 and reports that every message was received", async () => {
    const { code, stdout, stderr } = await run(["quickstart"]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect(stdout).toContain("every line arrived, once and in order");
  });
});

describe("broker", () => {
  test("exits 2 for an unknown name in --faults", async () => {
    const { code, stderr } = await run(["broker", "--port", "0", "--faults", "seek-leaves-stream-open,nonsense"]);
    expect(code).toBe(2);
    expect(stderr).toMatch(/--faults must be one of .*seek-leaves-stream-open/);
  });
});
