// Bundles page.ts and serves it at http://127.0.0.1:8080. Set PORT to use another port.
// The page publishes to the gRPC-Web proxy at DANUBE_URL, or by default to an embedded cluster.
import { readFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { startBroker } from "@danube-messaging/client/testing";
import { build } from "esbuild";

const file = (name: string) => fileURLToPath(new URL(name, import.meta.url));

/** Serves the page. Resolves with the server once it is listening. */
export async function servePage(danubeUrl: string, port: number): Promise<Server> {
  const { outputFiles } = await build({
    entryPoints: [file("page.ts")],
    bundle: true,
    format: "esm",
    platform: "browser",
    define: { DANUBE_URL: JSON.stringify(danubeUrl) },
    write: false,
  });
  const html = await readFile(file("index.html"));
  const server = createServer(({ url }, response) => {
    if (url === "/") {
      response.writeHead(200, { "content-type": "text/html; charset=utf-8" }).end(html);
    } else if (url === "/page.js") {
      response.writeHead(200, { "content-type": "text/javascript; charset=utf-8" }).end(outputFiles[0]?.contents);
    } else {
      response.writeHead(404).end();
    }
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, "127.0.0.1", resolve);
  });
  return server;
}

/** Returns the origin that the server listens on. */
export function originOf(server: Server): string {
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

if (import.meta.main) {
  const danubeUrl = process.env.DANUBE_URL ?? String((await startBroker({ brokers: 3, web: true })).webUrl);
  const server = await servePage(danubeUrl, Number(process.env.PORT ?? 8080));
  console.log(`${originOf(server)} publishes to ${danubeUrl}`);
}
