import { type BrowserContext, chromium, firefox, type Page } from "playwright-core";
import { inject } from "vitest";
import { findProgram } from "../../../scripts/programs.ts";

/** The browser of this run. */
export const browserName: "Chromium" | "Firefox" = inject("run").browser === "firefox" ? "Firefox" : "Chromium";

export interface Browser {
  /** Opens an isolated browser context. `trusts`: whether it accepts the test certificates. */
  open(options?: { trusts?: boolean }): Promise<BrowserContext>;
  close(): Promise<void>;
}

export function findBrowser(): string {
  const path = findProgram(browserName);
  if (path === undefined) {
    throw new Error(`${browserName} not found on the PATH; .ci/programs installs it`);
  }
  return path;
}

/**
 * Starts the system's browser. Host names that end in `.test` resolve to 127.0.0.1. Chromium runs without its sandbox,
 * which is unavailable to root and in containers.
 */
export async function startBrowser(): Promise<Browser> {
  const executablePath = findBrowser();
  const browser = await (browserName === "Firefox"
    ? firefox.launch({
        executablePath,
        // This channel drives an unpatched Firefox, over WebDriver BiDi.
        channel: "moz-firefox",
        firefoxUserPrefs: { "network.dns.forceResolve": "127.0.0.1" },
      })
    : chromium.launch({
        executablePath,
        args: ["--host-resolver-rules=MAP *.test 127.0.0.1"],
        chromiumSandbox: false,
      }));
  return {
    open: ({ trusts = true } = {}) => browser.newContext({ ignoreHTTPSErrors: trusts }),
    close: () => browser.close(),
  };
}

/** Firefox reports its own console notices as page errors, even if the script handles the failed request. */
export const blockedRequestNotice: RegExp = /^(Cross-Origin Request Blocked:|Blocked loading mixed active content) /;

/** Opens a page, waits for its script to load, and records uncaught errors. */
export async function openPage(context: BrowserContext, url: string): Promise<{ page: Page; uncaught: string[] }> {
  const page = await context.newPage();
  const uncaught: string[] = [];
  page.on("pageerror", (error) => {
    const text = error.stack ?? String(error);
    if (!blockedRequestNotice.test(text)) {
      uncaught.push(text);
    }
  });
  await page.goto(url, { waitUntil: "load" });
  return { page, uncaught };
}
