import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { optionError } from "../../lib/error-details.ts";
import { isRuntimeBefore } from "../../lib/runtime-version.ts";
import { plainWords } from "../error-words.ts";
import type { TlsOptions } from "../transport-options.ts";

/** Certificates and keys as every runtime's TLS takes them. */
export interface Pems {
  ca?: string[];
  cert?: string;
  key?: string;
}

/** Older versions of Deno throw from `X509Certificate.checkPrivateKey`. There the handshake reports a wrong key. */
const canMatchKeys = !isRuntimeBefore("Deno", "2.8");

type Name = "ca" | "cert" | "key";

/**
 * Reads what is in PEM. Throws a `TypeError` that names the setting and the reason, and repeats nothing of it. The key is unlocked here,
 * since runtimes differ in what their TLS can unlock.
 */
export function readPems({ ca, cert, key, passphrase }: Pick<TlsOptions, Name | "passphrase">): Pems {
  const chain = cert === undefined ? [] : certificates("cert", cert);
  const { secret, pem } = key === undefined ? { secret: undefined, pem: undefined } : privateKey(key, passphrase);
  const [own, ...others] = chain.map(({ certificate }) => certificate);
  if (canMatchKeys && own && secret && !own.checkPrivateKey(secret)) {
    throw others.some((other) => other.checkPrivateKey(secret))
      ? optionError(
          "tls.cert",
          'must begin with the certificate of "tls.key"; those of authorities come behind it',
          "tls.key",
        )
      : optionError("tls.key", 'is not the key of "tls.cert"', "tls.cert");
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
  // A bundle of authorities may have some that this runtime does not know how to read.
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
    throw optionError("tls.key", 'is encrypted, and "tls.passphrase" is missing', "tls.passphrase");
  }
  const secret = readKey(
    () => createPrivateKey({ key, passphrase }),
    'cannot be opened with "tls.passphrase"',
    "this runtime does not know how it is encrypted; openssl pkcs8 -topk8 -v2 aes-256-cbc does it as all do",
  );
  return {
    secret,
    pem: readKey(() => secret.export({ type: "pkcs8", format: "pem" }) as string, "cannot be unlocked"),
  };
}

/** `unknown`: what it is when the words are not about a wrong passphrase. */
function readKey<T>(work: () => T, problem: string, unknown?: string): T {
  try {
    return work();
  } catch (error) {
    const text = plainWords(error);
    const reason = unknown === undefined || /decrypt/i.test(text) ? text : `${unknown} (${text})`;
    throw optionError("tls.key", `${problem}: ${reason}`, "tls.passphrase");
  }
}

/** The blocks of a kind, each a PEM of its own, as OpenSSL wants its lines. */
function blocks(name: Name, value: string | Uint8Array, kind: RegExp, wanted: string): string[] {
  const text = typeof value === "string" ? value : new TextDecoder().decode(value);
  const all = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----[ \t]*\r?\n.*?\n[ \t]*-----END \1-----/gs)];
  if (all.length === 0) {
    throw optionError(`tls.${name}`, `must be the PEM itself, and ${whyNot(text)}`);
  }
  const found = all.filter(([, label = ""]) => kind.test(label));
  if (found.length === 0) {
    throw optionError(`tls.${name}`, `must be a ${wanted}, and this is a ${all[0]?.[1]}`);
  }
  return found.map(([block]) => `${block.replace(/^[ \t]+|[ \t\r]+$/gm, "")}\n`);
}

/** Why a text is no PEM, for the end of a sentence. */
function whyNot(text: string): string {
  if (text.trim() === "") {
    return "this is empty";
  }
  if (/^0[\x80-\x84\ufffd]/.test(text)) {
    return "this is binary (DER or PKCS #12): openssl converts it";
  }
  if (!text.includes("-----BEGIN ")) {
    return /^[^\n]{1,4096}$/.test(text.trim()) && /[./\\]/.test(text)
      ? "this looks like the path of a file: read it, and give what is in it"
      : "this has no -----BEGIN";
  }
  return text.includes("\\n")
    ? `this has "\\n" as two characters where its lines end: replaceAll("\\\\n", "\\n") puts that right`
    : /-----END /.test(text)
      ? "this has lost the ends of its lines"
      : "this has no -----END: a part is missing";
}
