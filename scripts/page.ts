// npm run page: examples/browser with all that it wants: an embedded cluster, the real Envoy in front of it, and the page.
// PORT is where the page is served, 8080 otherwise.
import { originOf, servePage } from "../examples/browser/serve.ts";
import { startBroker } from "../src/entries/testing.ts";
import { freePort, startGrpcWebEnvoy } from "../test/interop/programs.ts";
import { pathOf } from "./programs.ts";

if (!pathOf("Envoy")) {
  console.error("no Envoy on the PATH: `. .ci/programs` installs it, and examples/browser/README.md says more");
  process.exit(2);
}
const port = await freePort();
const url = `http://127.0.0.1:${port}`;
const broker = await startBroker({ brokers: 3, connectUrl: url });
const origin = originOf(await servePage(url, Number(process.env["PORT"] ?? 8080)));
await startGrpcWebEnvoy(port, broker.urls, { origins: [origin] });
// Nothing stays behind: Envoy ends with this process, when it has an end and is not cut off.
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => process.exit());
}
console.log(`${origin} publishes to ${url}`);
