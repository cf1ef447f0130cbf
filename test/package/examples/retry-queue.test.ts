import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { startProgram } from "../../support/example-project.ts";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/tenant-events";
const numbered = (tenant: string) => Array.from({ length: 100 }, (_, i) => `${tenant} ${i}`);
const pollOptions = { timeout: 30_000 };

/** Starts a webhook that fails for the tenant "broken" until `repair` is called. */
async function startWebhook(failure: "rejects" | "hangs") {
  const delivered = new Set<string>();
  const attempts = new Map<string, number>();
  let isBroken = true;
  const server = createServer(async (request, response) => {
    const body = await text(request).catch(() => "");
    attempts.set(body, (attempts.get(body) ?? 0) + 1);
    if (!isBroken || !request.url?.includes("tenant=broken")) {
      delivered.add(body);
      response.end();
    } else if (failure === "rejects") {
      response.writeHead(503).end();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return { url, delivered, attempts, repair: () => (isBroken = false) };
}

test.each(["rejects", "hangs"] as const)(
  "a tenant whose webhook %s does not block another, and loses no event in a crash",
  { timeout: 90_000 },
  async (failure) => {
    const { broker, danube } = await createFixture();
    const webhook = await startWebhook(failure);
    const folder = mkdtempSync(join(tmpdir(), "retries-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, "retries.db");
    const start = () =>
      startProgram(["examples/consumer/retry-queue.ts", webhook.url, file], { DANUBE_URL: broker.urls[0] });
    const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "webhooks" }] });
    for (const key of ["broken", "healthy"]) {
      await Promise.all(numbered(key).map((event) => send(event, { key })));
    }

    const first = start();
    await first.prints("waiting");
    // If each of the broken tenant's events waited for its timeout, this would take 20 s.
    await broker.acknowledged(topic, "webhooks", 12_000);
    expect(webhook.delivered).toEqual(new Set(numbered("healthy")));
    await expect.poll(() => webhook.attempts.get("broken 0"), pollOptions).toBeGreaterThan(1);
    await first.kill();

    webhook.repair();
    const second = start();
    await second.prints("waiting");
    await expect.poll(() => webhook.delivered, pollOptions).toEqual(new Set(["broken", "healthy"].flatMap(numbered)));
    expect(await second.kill("SIGTERM"), second.output).toEqual([0, null]);
    using database = new DatabaseSync(file);
    expect(database.prepare("SELECT id FROM retries").all()).toEqual([]);
  },
);

test("a tenant's events bypass the queue again after a successful retry", async () => {
  const { broker, danube } = await createFixture();
  const webhook = await startWebhook("rejects");
  const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "webhooks" }] });
  const program = startProgram(["examples/consumer/retry-queue.ts", webhook.url, ":memory:"], {
    DANUBE_URL: broker.urls[0],
  });
  await send("first", { key: "broken" });
  await program.prints("responded with 503");
  webhook.repair();
  await expect.poll(() => webhook.delivered, pollOptions).toContain("first");
  // The example may not have received the response yet, so allow some events to be queued.
  async function isDeliveredBeforeAck(): Promise<boolean> {
    const event = crypto.randomUUID();
    await send(event, { key: "broken" });
    await broker.acknowledged(topic, "webhooks");
    return webhook.delivered.has(event);
  }
  await expect.poll(isDeliveredBeforeAck, { timeout: 10_000 }).toBe(true);
});
