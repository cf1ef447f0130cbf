// A local substitute for `vercel dev`: bundles function.ts and serves it with Vercel's edge-runtime at
// http://127.0.0.1:8081. Set PORT to use another port.
// The function publishes to the gRPC-Web proxy at DANUBE_URL, or by default to an embedded broker.
import process from "node:process";
import { fileURLToPath } from "node:url";
import { startBroker } from "@danube-messaging/client/testing";
import { EdgeRuntime, runServer } from "edge-runtime";
import { build } from "esbuild";

const danubeUrl = process.env.DANUBE_URL ?? String((await startBroker({ web: true })).webUrl);

const { outputFiles } = await build({
  stdin: {
    contents: `import publish from "./function.ts";
      addEventListener("fetch", (event) => event.respondWith(publish(event.request)));`,
    resolveDir: fileURLToPath(new URL(".", import.meta.url)),
  },
  bundle: true,
  // Resolve packages to their edge builds.
  conditions: ["edge-light"],
  platform: "browser",
  target: "es2022",
  define: { "process.env.DANUBE_URL": JSON.stringify(danubeUrl) },
  write: false,
});

const runtime = new EdgeRuntime({ initialCode: outputFiles[0]?.text ?? "" });
const server = await runServer({ runtime, host: "127.0.0.1", port: Number(process.env.PORT ?? 8081) });
console.log(`POST ${server.url} publishes to ${danubeUrl}`);
