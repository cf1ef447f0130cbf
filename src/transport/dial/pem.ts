import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { optionError } from "../../lib/error-details.ts";
import { isRuntimeBefore } from "../../lib/runtime-version.ts";
import { plainWords } from "../error-causes.ts";
import type { TlsOptions } from "../transport-options.ts";

/** Certificates and keys in a form that every runtime accepts. */
export interface Pems {
  ca?: string[];
  cert?: string;
  key?: string;
}

/**
 * Whether `X509Certificate.checkPrivateKey` is safe to call. It throws in older versions of Deno, and crashes the
 * process during a later garbage collection in older versions of Bun. Without this check, a key that does not match its
 * certificate causes the TLS handshake to fail.
 */
const canMatchKeys = !isRuntimeBefore("Deno", "2.8") && !isRuntimeBefore("Bun", "1.2.23");

type Name = "ca" | "cert" | "key";

/**
 * Parses and validates PEM settings. Throws a `TypeError` that identifies the setting and the problem, but never
 * contains the value. Decrypts the key here, because runtimes differ in which ciphers their TLS stacks support.
 */
export function readPems({ ca, cert, key, passphrase }: Pick<TlsOptions, Name | "passphrase">): Pems {
  const chain = cert === undefined ? [] : certificates("cert", cert);
  const { secret, pem } = key === undefined ? { secret: undefined, pem: undefined } : privateKey(key, passphrase);
  const [own, ...others] = chain.map(({ certificate }) => certificate);
  if (canMatchKeys && own && secret && !own.checkPrivateKey(secret)) {
    throw others.some((other) => other.checkPrivateKey(secret))
      ? optionError(
          "tls.cert",
          'must start with the certificate that matches "tls.key", followed by the CA certificates',
          "tls.key",
        )
      : optionError("tls.key", 'does not match "tls.cert"', "tls.cert");
  }
  return {
    ...(ca !== undefined && { ca: [ca].flat().map((one) => joined(certificates("ca", one))) }),
    ...(cert !== undefined && { cert: joined(chain) }),
    ...(pem !== undefined && { key: pem }),
  };
}

interface Certificate {
  pem: string;
  certificate: X509Certificate;
}

function joined(certificates: readonly Certificate[]): string {
  return certificates.map(({ pem }) => pem).join("");
}

function certificates(name: Name, value: string | Uint8Array): Certificate[] {
  const found: Certificate[] = [];
  let reason: unknown;
  for (const pem of blocks(name, value, /CERTIFICATE$/, "certificate")) {
    try {
      found.push({ pem, certificate: new X509Certificate(pem) });
    } catch (error) {
      reason = error;
    }
  }
  // A CA bundle may contain certificates that this runtime cannot parse.
  if (found.length === 0 || (reason !== undefined && name === "cert")) {
    throw optionError(`tls.${name}`, `has a certificate that cannot be read: ${plainWords(reason)}`);
  }
  return found;
}

function privateKey(value: string | Uint8Array, passphrase: string | undefined): { secret: KeyObject; pem: string } {
  const [key = ""] = blocks("key", value, /PRIVATE KEY$/, "private key");
  const locked = /^-----BEGIN ENCRYPTED |^Proc-Type: *4, *ENCRYPTED/m.test(key);
  if (!locked) {
    return { secret: readKey(() => createPrivateKey(key), "cannot be read"), pem: key };
  }
  if (passphrase === undefined) {
    throw optionError("tls.key", 'is encrypted; set "tls.passphrase"', "tls.passphrase");
  }
  const secret = readKey(
    () => createPrivateKey({ key, passphrase }),
    'cannot be decrypted with "tls.passphrase"',
    "this runtime does not support the key's encryption; re-encrypt it with openssl pkcs8 -topk8 -v2 aes-256-cbc",
  );
  return {
    secret,
    pem: readKey(
      () => secret.export({ type: "pkcs8", format: "pem" }) as string,
      "cannot be exported after decryption",
    ),
  };
}

/**
 * Runs `work`, and converts any error to an option error for `tls.key`. If the error does not indicate a wrong
 * passphrase, the text in `unknown` is reported as the reason.
 */
function readKey<T>(work: () => T, problem: string, unknown?: string): T {
  try {
    return work();
  } catch (error) {
    const text = plainWords(error);
    const reason = unknown === undefined || /decrypt/i.test(text) ? text : `${unknown} (${text})`;
    throw optionError("tls.key", `${problem}: ${reason}`, "tls.passphrase");
  }
}

/** Extracts the PEM blocks of one kind, with whitespace normalized as OpenSSL requires. */
function blocks(name: Name, value: string | Uint8Array, kind: RegExp, wanted: string): string[] {
  const text = typeof value === "string" ? value : new TextDecoder().decode(value);
  const all = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----[ \t]*\r?\n.*?\n[ \t]*-----END \1-----/gs)];
  if (all.length === 0) {
    throw optionError(`tls.${name}`, `must be PEM data, but ${whyNot(text)}`);
  }
  const found = all.filter(([, label = ""]) => kind.test(label));
  if (found.length === 0) {
    throw optionError(`tls.${name}`, `must be a ${wanted}, received a PEM block of type ${all[0]?.[1]}`);
  }
  return found.map(([block]) => `${block.replace(/^[ \t]+|[ \t\r]+$/gm, "")}\n`);
}

/** Explains why a string is not valid PEM. The result is used as the last clause of an error message. */
function whyNot(text: string): string {
  if (text.trim() === "") {
    return "is empty";
  }
  if (/^0[\x80-\x84\ufffd]/.test(text)) {
    return "is binary (DER or PKCS #12); convert it with openssl";
  }
  if (!text.includes("-----BEGIN ")) {
    return /^[^\n]{1,4096}$/.test(text.trim()) && /[./\\]/.test(text)
      ? "looks like a file path; read the file and pass its contents"
      : "has no -----BEGIN line";
  }
  return text.includes("\\n")
    ? `contains literal "\\n" sequences instead of newlines; fix it with replaceAll("\\\\n", "\\n")`
    : /-----END /.test(text)
      ? "its newlines are missing"
      : "is truncated (no -----END line)";
}
