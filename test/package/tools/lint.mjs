// Usage: node lint.mjs TARBALL. Prints the findings of publint.
import { readFile } from "node:fs/promises";
import process from "node:process";
import { publint } from "publint";
import { formatMessage } from "publint/utils";

const tarball = await readFile(process.argv[2]);
const { messages, pkg } = await publint({ pack: { tarball: tarball.buffer }, strict: true });
// The .d.cts files describe ES modules on purpose, so that TypeScript lets CommonJS projects require() them.
const problems = messages.filter(
  ({ code, path }) => code !== "EXPORTS_TYPES_INVALID_FORMAT" || path.at(-1) !== "require",
);
for (const message of problems) {
  console.log(formatMessage(message, pkg));
}
process.exitCode = problems.length > 0 ? 1 : 0;
