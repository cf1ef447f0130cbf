import { checkInteger, checkOptions, describe } from "../../lib/check.ts";
import { optionError } from "../../lib/error-details.ts";
import { isRuntimeBefore, runtimeVersion } from "../../lib/runtime-version.ts";
import type { BrokerOptions, WebOptions } from "../types.ts";

/** Validates the `web` option. Returns `undefined` if gRPC-Web is off. */
export function resolveWebOptions(web: BrokerOptions["web"]): WebOptions | undefined {
  if (web === undefined || web === false) {
    return undefined;
  }
  // Older versions of Bun cannot send response headers ahead of the body, so subscribe() would hang.
  if (isRuntimeBefore("Bun", "1.2.23")) {
    throw optionError("web", `requires Bun 1.2.23 or later; the current version is ${runtimeVersion.Bun}`);
  }
  if (web === true) {
    return {};
  }
  checkOptions('the "web" option', web, ["port", "origins"]);
  checkInteger("web.port", web.port ?? 0, 0, 65_535);
  if (web.origins !== undefined && !Array.isArray(web.origins)) {
    throw optionError("web.origins", `must be an array; received ${describe(web.origins)}`);
  }
  return { port: web.port, origins: web.origins?.map(normalizeOrigin) };
}

/** Returns the origin as browsers send it: in lowercase, without a default port or a trailing slash. */
function normalizeOrigin(given: string): string {
  const url = URL.canParse(given) ? new URL(given) : undefined;
  if (!url || url.href !== `${url.origin}/` || url.hostname.includes("*")) {
    throw optionError(
      "web.origins",
      `must contain origins such as "https://app.example.com"; received ${describe(given)}`,
    );
  }
  return url.origin;
}
