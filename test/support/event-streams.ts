// What every server that streams /default/chat as server-sent events must get right.

import { once } from "node:events";
import { connect as connectSocket } from "node:net";
import { expect, onTestFinished } from "vitest";
import { connectAdmin } from "../../src/entries/admin.ts";
import type { EmbeddedBroker } from "../../src/entries/testing.ts";

export const chatTopic = "/default/chat";

export interface EventStream {
  /** Reads until `text` arrives, and returns what was read. */
  readUntil(text: string): Promise<string>;
  leave(): Promise<void>;
}

export async function openEvents(url: string): Promise<EventStream> {
  const response = await fetch(url);
  expect(response.headers.get("content-type")).toBe("text/event-stream");
  const reader = (response.body as ReadableStream).pipeThrough(new TextDecoderStream()).getReader();
  return {
    async readUntil(text) {
      let received = "";
      while (!received.includes(text)) {
        const { done, value } = await reader.read();
        if (done) {
          throw new Error(`the stream ended before ${text}`);
        }
        received += value;
      }
      return received;
    },
    leave: () => reader.cancel(),
  };
}

export async function chatSubscriptions(broker: EmbeddedBroker): Promise<unknown[]> {
  await using admin = connectAdmin(broker.adminUrl);
  return await admin.subscriptions.list(chatTopic);
}

/** Opens pages concurrently and one after another. All get their messages from the same subscription. */
export async function expectOneSubscription(broker: EmbeddedBroker, url: string): Promise<void> {
  const pages = await Promise.all(Array.from({ length: 20 }, () => openEvents(url)));
  const subscriptions = await chatSubscriptions(broker);
  expect(subscriptions).toHaveLength(1);
  const subscribeCalls = broker.calls("Subscribe");
  await broker.publish(chatTopic, "for all");
  await Promise.all(pages.map((page) => page.readUntil("for all").then(page.leave)));

  for (let view = 0; view < 20; view++) {
    const page = await openEvents(url);
    await broker.publish(chatTopic, `view ${view}`);
    expect(await page.readUntil(`view ${view}`)).not.toContain("for all");
    await page.leave();
  }
  expect(await chatSubscriptions(broker)).toEqual(subscriptions);
  expect(broker.calls("Subscribe")).toBe(subscribeCalls);
}

/** A browser that stops reading delays no other one, and the server disconnects it instead of buffering for it. */
export async function expectSlowBrowserDropped(broker: EmbeddedBroker, url: string): Promise<void> {
  const { port, hostname, pathname } = new URL(url);
  const slow = connectSocket(Number(port), hostname).on("error", () => {});
  onTestFinished(() => void slow.destroy());
  slow.write(`GET ${pathname} HTTP/1.1\r\nHost: ${hostname}:${port}\r\nConnection: close\r\n\r\n`);
  await once(slow, "readable");

  // Far more than the sockets' buffers hold.
  const [count, filler] = [120, "x".repeat(250_000)];
  const page = await openEvents(url);
  for (let i = 0; i < count; i++) {
    await broker.publish(chatTopic, `${filler} end ${i}.`);
    await page.readUntil(`end ${i}.`);
  }
  await page.leave();

  slow.resume();
  await expect.poll(() => slow.closed, { timeout: 10_000 }).toBe(true);
  expect(slow.bytesRead).toBeLessThan((count * filler.length) / 2);
}
