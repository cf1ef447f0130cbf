import { expect, onTestFinished, test } from "vitest";
import { install, runOrThrow, startProgram } from "../../support/example-project.ts";
import { freePort } from "../../support/external-programs.ts";
import { createFixture, pollOptions } from "../../support/fixture.ts";
import { openPage, startBrowser } from "./browsers.ts";

async function served(args: string[], cwd?: string) {
  const { broker, admin } = await createFixture();
  const port = await freePort();
  const env = {
    DANUBE_URL: broker.urls[0],
    PORT: String(port),
    NEXT_TELEMETRY_DISABLED: "1",
  };
  await startProgram(args, env, cwd).prints(`:${port}`);
  const browser = await startBrowser();
  onTestFinished(browser.close);
  const url = `http://127.0.0.1:${port}`;
  return { admin, env, url, open: async () => openPage(await browser.open(), url) };
}

async function chat(args: string[], cwd?: string): Promise<void> {
  const { admin, url, open } = await served(args, cwd);
  const both = [await open(), await open()] as const;
  await Promise.all(both.map(({ page }) => page.getByText("Live").waitFor()));
  // Neither request may add to the messages and subscriptions that are counted below.
  expect((await fetch(`${url}/messages`, { method: "HEAD" })).status).toBe(200);
  expect((await fetch(`${url}/messages`, { method: "POST", body: new URLSearchParams({ a: "b" }) })).status).toBe(400);
  for (const [i, { page }] of both.entries()) {
    await page.getByLabel("Message").fill(`<b>é ${i}`);
    // The form gets a 204, which Playwright 1.64 takes for an endless navigation. Its own waits then never end.
    await page.getByRole("button").click({ noWaitAfter: true });
    await expect.poll(() => page.getByRole("listitem").allTextContents(), pollOptions).toContain(`<b>é ${i}`);
  }
  for (const { page, uncaught } of both) {
    await expect.poll(() => page.getByRole("listitem").allTextContents(), pollOptions).toEqual(["<b>é 0", "<b>é 1"]);
    expect(uncaught).toEqual([]);
    await page.close();
    expect(await admin.subscriptions.list("/default/chat")).toHaveLength(1);
  }
}

test("the Hono example broadcasts messages to all open pages", () => chat(["examples/hono/server.ts"]));

test("the Next.js example broadcasts messages to all open pages", { timeout: 400_000 }, async () => {
  const folder = await install("nextjs", ["."]);
  await runOrThrow("npm", ["run", "build"], folder);
  await chat(["node_modules/next/dist/bin/next", "start", "--hostname", "127.0.0.1"], folder);
});

test("the agent example shows progress and cancels a job", async () => {
  const { open, env } = await served(["examples/agent/server.ts"]);
  const { page, uncaught } = await open();
  await page.getByRole("button", { name: "Start" }).click();
  await page.getByText("Waiting for a worker").waitFor();
  const worker = startProgram(["examples/agent/worker.ts"], { ...env, STEP_MS: "3000" });
  await page.getByText(": How long").waitFor();
  await page.getByRole("button", { name: "Cancel" }).click();
  await worker.prints("canceled");
  expect(uncaught).toEqual([]);
});
