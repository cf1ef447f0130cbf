import { toBase64 } from "../lib/base64.ts";
import { checkInteger, checkNonEmptyString, checkOneOf, checkOptions } from "../lib/check.ts";
import { utf8 } from "../lib/utf8.ts";
import { principalTypes } from "./access.ts";
import type { CreateTokenOptions } from "./admin.ts";

const yearMs = 365 * 24 * 3_600_000;

/** Creates a JWT with the claims that brokers read, signed with HMAC-SHA256. */
export async function createToken(options: CreateTokenOptions): Promise<string> {
  checkOptions("the options of create()", options, ["subject", "secretKey", "type", "expiresInMs", "issuer"]);
  const { subject, secretKey, type = "service_account", expiresInMs = yearMs, issuer = "danube-auth" } = options;
  for (const [name, value] of Object.entries({ subject, secretKey, issuer })) {
    checkNonEmptyString(name, value);
  }
  checkOneOf("type", type, principalTypes);
  checkInteger("expiresInMs", expiresInMs, 1);
  const exp = Math.ceil((Date.now() + expiresInMs) / 1_000);
  const claims = { iss: issuer, exp, sub: subject, principal_type: type, principal_name: subject };
  const signed = [{ typ: "JWT", alg: "HS256" }, claims]
    .map((part) => base64Url(utf8.encode(JSON.stringify(part))))
    .join(".");
  const algorithm = { name: "HMAC", hash: "SHA-256" };
  const key = await crypto.subtle.importKey("raw", utf8.encode(secretKey), algorithm, false, ["sign"]);
  const signature = await crypto.subtle.sign("HMAC", key, utf8.encode(signed));
  return `${signed}.${base64Url(new Uint8Array(signature))}`;
}

function base64Url(bytes: Uint8Array): string {
  return toBase64(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
