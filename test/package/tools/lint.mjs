// Usage: node lint.mjs TARBALL. Prints the findings of publint.
import { readFile } from "node:fs/promises";
import process from "node:process";
import { publint } from "publint";
import { formatMessage } from "publint/utils";

const tarball = await readFile(process.argv[2]);
const { messages, pkg } = await publint({ pack: { tarball: tarball.buffer }, strict: true });
for (const message of messages) {
  console.log(formatMessage(message, pkg));
}
process.exitCode = messages.length > 0 ? 1 : 0;
