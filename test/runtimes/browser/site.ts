import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { pem } from "../../support/pem.ts";

/** A site with a single page that runs a given script. */
export interface Site {
  origin: string;
  close(): Promise<void>;
}

/** Serves a page on a free loopback port. `tls`: serve over HTTPS with the test certificate. */
export async function startSite(code: string, { tls = false }: { tls?: boolean } = {}): Promise<Site> {
  const responses: Record<string, [type: string, text: string]> = {
    "/": ["text/html", `<!doctype html><title>test</title><script type="module" src="/page.js"></script>`],
    "/page.js": ["text/javascript", code],
  };
  const server = tls ? createTlsServer({ key: pem("server.key"), cert: pem("server.pem") }) : createServer();
  server.on("request", ({ url = "" }, response) => {
    const [type, text] = responses[url] ?? [];
    response.writeHead(type ? 200 : 404, { "content-type": `${type ?? "text/plain"}; charset=utf-8` }).end(text);
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  return {
    origin: `http${tls ? "s" : ""}://127.0.0.1:${port}`,
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
