import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import { parseProxy } from "../../../src/transport/dial/http-proxy.ts";
import { thrown } from "../../support/outcomes.ts";

test.each([
  ["http://proxy:3128", { name: "http://proxy:3128", host: "proxy", port: 3128 }],
  ["HTTP://Proxy/", { name: "http://proxy", host: "proxy", port: 80 }],
  [" http://[::1]:3128 ", { name: "http://[::1]:3128", host: "::1", port: 3128 }],
])("parses the proxy URL %s", (input, proxy) => {
  expect(parseProxy(input)).toEqual({ ...proxy, authorization: undefined });
});

test.each([
  ["user:secret", "user:secret"],
  ["user", "user:"],
  [":secret", ":secret"],
  ["us%40er:p%3Aa%2Fss", "us@er:p:a/ss"],
  ["us@er:s@cret", "us@er:s@cret"],
  ["%C3%BCser:100%", "üser:100%"],
  ["üser:pä ss", "üser:pä ss"],
])("decodes the proxy credentials %s as %s", (credentials, decoded) => {
  const { name, authorization = "" } = parseProxy(`http://${credentials}@proxy:3128`);
  expect(name).toBe("http://proxy:3128");
  expect(Buffer.from(authorization.replace(/^Basic /, ""), "base64").toString()).toBe(decoded);
});

test.each([
  "http://user:s3cret#1@proxy:3128",
  "http://user:s3cret/1@proxy:3128",
  "http://user:%ffs3cret@proxy:3128",
  "https://user:s3cret@proxy:3128",
  "user:s3cret@proxy:3128",
  "http://user:s3cret@proxy:port",
  "http://user:s3cret@proxy:3128/path?s3cret",
])("rejects %s without revealing the password", (input) => {
  const error = thrown(() => parseProxy(input));
  expect(error).toBeInstanceOf(TypeError);
  expect((error as Error).message).toMatch(/^"proxy" /);
  expect((error as Error).message).not.toContain("s3cret");
});
