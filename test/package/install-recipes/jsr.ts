import { createHash } from "node:crypto";
import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { readJsrManifest } from "../../../scripts/checks/manifests.ts";
import { lockedVersion } from "./origin.ts";

const built = "dist/deno";

/** Serves this checkout's built package as JSR would. Deno uses the registry that `JSR_URL` specifies. */
export async function serveJsr(): Promise<{ url: string; close(): void }> {
  const { name, version, exports, imports } = readJsrManifest(built);
  // `deno publish` resolves the import map in the same way.
  const bareImport = new RegExp(`(?<=(?:from |import\\()["'])(${Object.keys(imports).join("|")})(?=["'/])`, "g");

  const responses = new Map<string, string>();
  const manifest: Record<string, { size: number; checksum: string }> = {};
  for (const file of globSync(["{src,gen}/**/*.{js,ts}", "data/*"], { cwd: built })) {
    const source = readFileSync(`${built}/${file}`, "utf8").replace(
      bareImport,
      (name) => `npm:${name}@${lockedVersion(name)}`,
    );
    const checksum = `sha256-${createHash("sha256").update(source).digest("hex")}`;
    manifest[`/${file}`] = { size: Buffer.byteLength(source), checksum };
    responses.set(`/${name}/${version}/${file}`, source);
  }
  responses.set(`/${name}/meta.json`, JSON.stringify({ versions: { [version]: {} } }));
  responses.set(`/${name}/${version}_meta.json`, JSON.stringify({ exports, manifest }));

  const server = createServer(({ url = "" }, response) => {
    response.writeHead(responses.has(url) ? 200 : 404).end(responses.get(url));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => server.close() };
}
