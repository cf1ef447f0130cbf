import { Buffer } from "node:buffer";
import { createPrivateKey, generateKeyPairSync, type KeyObject, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { connect, type TlsOptions } from "../../../src/entries/main.ts";
import { readPems } from "../../../src/transport/dial/pem.ts";
import { thrown } from "../support/outcomes.ts";

const pem = (name: string) => readFileSync(new URL(`../../certs/${name}`, import.meta.url), "utf8");
const ca = pem("ca.pem");
const cert = pem("client.pem");
const key = pem("client.key");
const secret = "p4ssphrase";

/** The message of the TypeError that connect() throws for these settings. */
function complaint(tls: TlsOptions): string {
  const error = thrown(() => connect({ brokers: "https://127.0.0.1:1", tls }));
  expect(error).toBeInstanceOf(TypeError);
  const { message } = error as Error;
  // Nothing of a key, a passphrase or a path.
  expect(message).not.toMatch(/p4ss|MIG|MHc|danube/);
  expect((error as Error).cause).toBeUndefined();
  return message;
}

const flat = (text: string) => text.replaceAll("\n", "\\n");
const notPem: [what: string, given: string | Uint8Array, why: RegExp][] = [
  ["a path", "/etc/danube/client.pem", /path of a file/],
  ["a path of Windows", "C:\\danube\\client.crt", /path of a file/],
  ["the name of a file, in bytes", Buffer.from("danube.pem"), /path of a file/],
  ["another text", "p4ssphrase", /no -----BEGIN/],
  ["nothing", "", /empty/],
  ["an empty file", new Uint8Array(), /empty/],
  ["a blank one", " \r\n", /empty/],
  ["DER", new X509Certificate(ca).raw, /binary/],
  ["DER, read as text", new X509Certificate(ca).raw.toString("latin1"), /binary/],
  ["the beginning of one", cert.slice(0, 200), /no -----END/],
];

describe.each(["ca", "cert", "key"] as const)("tls.%s", (name) => {
  const others = { ca: {}, cert: { key }, key: { cert } }[name];

  test.each(notPem)("%s is no PEM", (_, given, why) => {
    const message = complaint({ ...others, [name]: given });
    expect(message).toContain(`"tls.${name}"`);
    expect(message).toMatch(why);
  });

  const good = { ca, cert, key }[name];
  test("its lines must end", () => {
    expect(complaint({ ...others, [name]: flat(good) })).toMatch(/"\\n" as two characters/);
    expect(complaint({ ...others, [name]: good.replaceAll("\n", " ") })).toMatch(/ends of its lines/);
  });

  test("in whatever way they do, and whatever stands around it", () => {
    const ways = [
      good.replaceAll("\n", "\r\n"),
      `\ufeff${good}`,
      Buffer.from(`\ufeff${good}`),
      new Uint8Array(Buffer.from(good)),
      `Bag Attributes\n    friendlyName: x\n${good}\n\n`,
      good.replaceAll("\n", "\n      ").trim(),
      good.trim(),
    ];
    for (const way of ways) {
      expect(readPems({ ...others, [name]: way })).toEqual(readPems({ ...others, [name]: good }));
    }
  });
});

describe("what is PEM, and of another kind", () => {
  const publicKey = new X509Certificate(cert).publicKey.export({ type: "spki", format: "pem" }) as string;
  test.each<[what: string, tls: TlsOptions, message: string]>([
    ["a key for an authority", { ca: key }, '"tls.ca" must be a certificate, and this is a PRIVATE KEY'],
    ["a key for a certificate", { cert: key, key }, '"tls.cert" must be a certificate, and this is a PRIVATE KEY'],
    ["a certificate for a key", { cert, key: cert }, '"tls.key" must be a private key, and this is a CERTIFICATE'],
    ["a public key", { cert, key: publicKey }, '"tls.key" must be a private key, and this is a PUBLIC KEY'],
    ["another one's key", { cert, key: pem("server.key") }, '"tls.key" is not the key of "tls.cert"'],
    ["a chain that begins with the authority", { cert: ca + cert, key }, '"tls.cert" must begin with'],
    [
      "a certificate with nothing in it",
      { ca: ca.replace(/M[^-]+/, "AAAA\n") },
      '"tls.ca" has a certificate that cannot be read',
    ],
    ["a key with nothing in it", { cert, key: key.replace(/M[^-]+/, "AAAA\n") }, '"tls.key" cannot be read'],
  ])("%s", (_, tls, message) => {
    expect(complaint(tls)).toContain(message);
  });

  test("one of several authorities", () => {
    expect(complaint({ ca: [ca, "/etc/danube/ca.pem"] })).toContain('"tls.ca"');
  });

  test("a file with the certificate, those behind it, and the key, does for both", () => {
    const all = key + cert + ca;
    expect(readPems({ cert: all, key: all })).toEqual({ ...readPems({ cert, key }), cert: cert + ca });
  });
});

describe("keys", () => {
  const { privateKey: rsa } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const ec = createPrivateKey(key);
  const lock = { cipher: "aes-256-cbc", passphrase: secret };
  const text = (one: KeyObject, type: "pkcs8" | "pkcs1" | "sec1", options = {}) =>
    one.export({ type, format: "pem", ...options } as never) as unknown as string;
  const forms: [form: string, own: KeyObject, type: "pkcs8" | "pkcs1" | "sec1"][] = [
    ["PKCS #8, EC", ec, "pkcs8"],
    ["SEC 1", ec, "sec1"],
    ["PKCS #8, RSA", rsa, "pkcs8"],
    ["PKCS #1", rsa, "pkcs1"],
  ];

  test.each(forms)("%s: plain and locked", (_, own, type) => {
    const opened = (given: TlsOptions) => createPrivateKey(readPems(given).key as string).equals(own);
    expect(opened({ key: text(own, type) })).toBe(true);
    expect(opened({ key: text(own, type), passphrase: secret })).toBe(true);
    const locked = text(own, type, lock);
    expect(locked).toContain("ENCRYPTED");
    expect(opened({ key: locked, passphrase: secret })).toBe(true);
    expect(opened({ key: locked.replaceAll("\n", "\r\n"), passphrase: secret })).toBe(true);
  });

  test.each(["pkcs8", "sec1"] as const)("locked (%s), without a passphrase or with a wrong one", (type) => {
    const locked = text(ec, type, lock);
    expect(complaint({ cert, key: locked })).toBe('"tls.key" is encrypted, and "tls.passphrase" is missing');
    for (const passphrase of ["", "p4ssword"]) {
      expect(complaint({ cert, key: locked, passphrase })).toContain(
        '"tls.key" cannot be opened with "tls.passphrase"',
      );
    }
  });

  test("what functions give is not asked by connect(), and the rest is looked at", () => {
    const ask = () => {
      throw new Error("asked");
    };
    const quiet = { brokers: "https://127.0.0.1:1", onEvent() {} };
    connect({ ...quiet, tls: ask });
    connect({ ...quiet, tls: { ca: ask, cert, key: text(ec, "pkcs8", lock), passphrase: ask } });
    connect({ ...quiet, tls: { cert: ask, key: ask, serverName: ask } });
    expect(() => connect({ ...quiet, tls: { cert: ask, key: "/etc/danube/client.key" } })).toThrow(/"tls.key"/);
    expect(() => connect({ ...quiet, tls: { cert: ask } })).toThrow(/go together/);
  });
});
