import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

/** External tools that npm does not install, and their possible command names. */
const programs = {
  Envoy: ["envoy"],
  nghttpx: ["nghttpx"],
  nghttpd: ["nghttpd"],
  Go: ["go"],
  Chromium: ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"],
  Firefox: ["firefox-esr", "firefox"],
  jco: ["jco"],
} as const;
export type Program = keyof typeof programs;

/** Finds a tool on the PATH. */
export function findProgram(program: Program): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return programs[program]
    .flatMap((command) => folders.map((folder) => join(folder, command)))
    .find((path) => existsSync(path));
}
