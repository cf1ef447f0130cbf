import { describe, expect, test } from "vitest";
import { broker, consuming, environment, newTopic, subscriptionsOf, texts } from "../../support/cli-broker.ts";
import { run, start } from "../../support/command.ts";

describe("consume", () => {
  test("deletes its temporary subscription and exits 130 on SIGINT", async () => {
    const topic = await newTopic();
    const { child, ended } = await consuming(topic);
    const first = new Promise((resolve) => child.stdout.once("data", resolve));
    await broker.publish(topic, "one");
    await first;
    child.kill("SIGINT");
    expect(await ended).toMatchObject({ code: 130, stdout: "one\n" });
    expect(await subscriptionsOf(topic)).toEqual([]);
  });
});

describe("produce on SIGINT", () => {
  test("sends buffered lines before exiting with code 130", async () => {
    const topic = await newTopic();
    // When the signal arrives, the first message is in flight and the others are queued or waiting for capacity.
    const end = broker.fault({ rpc: "SendMessage", delayMs: 300 });
    const before = broker.calls("SendMessage");
    const { child, ended } = start(["produce", topic], environment());
    child.stdin.write("one\ntwo\nthree\nhalf a li");
    await expect.poll(() => broker.calls("SendMessage"), { timeout: 20_000, interval: 5 }).toBe(before + 1);
    child.kill("SIGINT");
    const { code, stderr } = await ended;
    end();
    expect(code).toBe(130);
    expect(texts(topic)).toEqual(["one", "two", "three"]);
    expect(stderr).toContain("3 messages");
    expect(stderr).toContain("interrupted after 3 lines");
  });

  test.each([
    [100, 100],
    [2_000, 502],
  ])("after reading %i lines from a pipe, sends %i despite backpressure", async (count, sent) => {
    const topic = await newTopic();
    // Until the first acknowledgement, the producer accepts only two messages.
    const end = broker.fault({ rpc: "SendMessage", delayMs: 2_000 });
    const before = broker.calls("SendMessage");
    const { child, ended } = start(["produce", topic], environment());
    child.stdin.write("x\n".repeat(count));
    await expect.poll(() => broker.calls("SendMessage"), { timeout: 20_000, interval: 5 }).toBe(before + 1);
    child.kill("SIGINT");
    const { code, stderr } = await ended;
    end();
    expect([code, texts(topic).length]).toEqual([130, sent]);
    expect(stderr).toContain(`--from-line ${sent + 1}`);
  });

  test("exits immediately on a second signal", async () => {
    // Longer than the test.
    const end = broker.fault({ rpc: "SendMessage", delayMs: 600_000 });
    const before = broker.calls("SendMessage");
    const { child, ended } = start(["produce", await newTopic()], environment());
    child.stdin.write("one\n");
    await expect.poll(() => broker.calls("SendMessage"), { timeout: 20_000, interval: 5 }).toBe(before + 1);
    // Use different signals, because identical pending signals are merged.
    child.kill("SIGINT");
    child.kill("SIGTERM");
    const { code } = await ended;
    end();
    expect(code).toBe(130);
  });
});

test("the broker command accepts messages until SIGINT", async () => {
  const { child, ended } = start(["broker", "--port", "0", "--json"]);
  let output = "";
  child.stdout.on("data", (text: string) => (output += text));
  await expect.poll(() => output, { timeout: 20_000, interval: 5 }).toContain("\n");
  const { urls } = JSON.parse(output) as { urls: string[] };
  const { code } = await run(["produce", "/default/t", "--broker", urls[0] as string], "x\n");
  expect(code).toBe(0);
  child.kill("SIGINT");
  expect(await ended).toMatchObject({ code: 0, stderr: "" });
});

test("the broker command allows gRPC-Web requests from the --web-origin origin", async () => {
  const origin = "https://app.example.com";
  const { child, ended } = start(["broker", "--port", "0", "--web-origin", origin, "--json"]);
  let output = "";
  child.stdout.on("data", (text: string) => (output += text));
  await expect.poll(() => output, { timeout: 20_000, interval: 5 }).toContain("\n");
  const preflight = await fetch(JSON.parse(output).webUrl, { method: "OPTIONS", headers: { origin } });
  expect(preflight.headers.get("access-control-allow-origin")).toBe(origin);
  child.kill("SIGINT");
  expect(await ended).toMatchObject({ code: 0, stderr: "" });
});

test('"schema register" exits on SIGINT while waiting for standard input', async () => {
  const args = ["schema", "register", "orders", "--type", "avro"];
  const { child, ended } = start(args, environment());
  child.stdin.write("{");
  // Wait for startup to finish and reading to begin. An earlier signal also terminates the process.
  await new Promise((resolve) => setTimeout(resolve, 1_000));
  child.kill("SIGINT");
  // A shell reports this as exit code 130.
  expect(await ended).toEqual({ code: "SIGINT", stdout: "", stderr: "" });
});
