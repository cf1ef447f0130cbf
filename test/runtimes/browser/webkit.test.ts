import { createRequire } from "node:module";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import { bundle, withEntry } from "../../support/bundle.ts";
import { freePort, startGrpcWebEnvoy, startProgram } from "../../support/external-programs.ts";
import { startSite } from "./site.ts";

// WebKitGTK withholds the headers of a quiet stream only over HTTP/2, so this test needs Envoy with TLS. It cannot run
// the contract suite, because eight idle streams block all further calls in its network library.

/** Starts WebKitGTK on a virtual display. Playwright drives only its own build of WebKit. */
async function startWebKit() {
  // .ci/programs installs the package, and adds it to NODE_PATH.
  const { Builder } = createRequire(import.meta.url)("selenium-webdriver");
  const [displayPort, port] = [await freePort(), await freePort()];
  // Display N listens on port 6000 + N.
  const display = `:${displayPort - 6_000}`;
  const screen = await startProgram("Xvfb", [display, "-listen", "tcp", "-nolisten", "unix", "-nolock"], displayPort);
  onTestFinished(screen.end);
  const service = await startProgram("env", [`DISPLAY=${display}`, "WebKitWebDriver", `--port=${port}`], port);
  onTestFinished(service.end);
  const capabilities = { browserName: "MiniBrowser", acceptInsecureCerts: true };
  const driver = await new Builder().usingServer(`http://127.0.0.1:${port}`).withCapabilities(capabilities).build();
  onTestFinished(() => driver.quit());
  await driver.manage().setTimeouts({ script: 120_000 });
  return driver;
}

test("a page in WebKit subscribes to a quiet topic, and publishes to it over TLS", async () => {
  const port = await freePort();
  const url = `https://127.0.0.1:${port}`;
  await using broker = await startBroker({ connectUrl: url });
  const { code } = await bundle(new URL("round-trip-page.ts", import.meta.url), "browser", withEntry("web-full"));
  const site = await startSite(code);
  onTestFinished(site.close);
  const envoy = await startGrpcWebEnvoy(port, broker.urls, { origins: [site.origin], tls: true });
  onTestFinished(envoy.end);

  const driver = await startWebKit();
  await driver.get(site.origin);
  const texts = ["a", "b", "c", "d"];
  expect(await driver.executeScript("return roundTrip(...arguments)", url, texts)).toEqual(texts);
});
