import { expect, test } from "vitest";
import { detectInvocation } from "../../../src/cli/invocation.ts";

const main = "node_modules/@danube-messaging/client/dist/src/cli/main.js";
const npx = { npm_lifecycle_event: "npx" };
const bunx = { npm_lifecycle_event: "bunx" };

// The paths and environment variables were recorded from the real package managers.
test.each<[call: string, script: string, env: Record<string, string>]>([
  ["danube-js", "/usr/local/bin/danube-js", {}],
  ["danube-js", `C:\\Users\\ada\\AppData\\Roaming\\npm\\${main.replaceAll("/", "\\")}`, {}],
  ["npx danube-js", "/home/ada/shop/node_modules/.bin/danube-js", npx],
  ["bunx danube-js", "/home/ada/shop/node_modules/.bin/danube-js", bunx],
  ["npx @danube-messaging/client", "/home/ada/.npm/_npx/5b67d294b1597313/node_modules/.bin/danube-js", npx],
  ["bunx @danube-messaging/client", "/tmp/bunx-0-@danube-messaging/client@latest/node_modules/.bin/danube-js", bunx],
  ["pnpm dlx @danube-messaging/client", `/home/ada/.cache/pnpm/dlx/a0bb/1a2a-55bd/${main}`, {}],
  ["yarn dlx @danube-messaging/client", `/tmp/xfs-de15a389/dlx-22112/.yarn/cache/x.zip/${main}`, {}],
  [
    "deno run -A npm:@danube-messaging/client",
    "/home/ada/.cache/deno/npm/registry.example/@danube-messaging/client/0.1.0/dist/src/cli/main.js",
    {},
  ],
  ["danube-js", "/home/ada/client/node_modules/vitest/dist/workers/forks.js", npx],
])("detects that the CLI was invoked as %s from the script path %s", (call, script, env) => {
  expect(detectInvocation(script, env)).toBe(call);
});
