import { readFileSync } from "node:fs";

/** Reads a certificate or key from `test/support/certs`. */
export const pem = (name: string): string => readFileSync(new URL(`./certs/${name}`, import.meta.url), "utf8");
