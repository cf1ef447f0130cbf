import { createHmac } from "node:crypto";
import { expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";

const { tokens } = connectAdmin("localhost");

test("creates an HS256 token with the claims that brokers expect", async () => {
  const before = Date.now();
  const token = await tokens.create({ subject: "Zoë", type: "user", secretKey: "key", expiresInMs: 60_000 });
  const [header = "", claims = "", signature] = token.split(".");
  const read = (part: string) => JSON.parse(Buffer.from(part, "base64url").toString());
  expect(read(header)).toEqual({ typ: "JWT", alg: "HS256" });
  const { exp, ...others } = read(claims);
  expect(others).toEqual({ iss: "danube-auth", sub: "Zoë", principal_type: "user", principal_name: "Zoë" });
  expect(exp).toBeGreaterThanOrEqual(before / 1_000 + 60);
  expect(exp).toBeLessThanOrEqual(Date.now() / 1_000 + 61);
  expect(signature).toBe(createHmac("sha256", "key").update(`${header}.${claims}`).digest("base64url"));
});
