import process from "node:process";

/** The temporary install directories of package runners such as `npx`, each with the runner's command prefix. */
const packageRunners: readonly (readonly [folder: RegExp, call: string])[] = [
  [/[\\/]_npx[\\/]/, "npx "],
  [/[\\/]pnpm(-cache)?[\\/]dlx[\\/]/, "pnpm dlx "],
  [/[\\/]dlx-\d+[\\/]/, "yarn dlx "],
  [/[\\/]\.?bunx-/, "bunx "],
  [/[\\/]@danube-messaging[\\/]client[\\/]\d/, "deno run -A npm:"],
];

/** Returns the shell command that starts this CLI. `script` is the path of the running file or of a symlink to it. */
export function detectInvocation(script: string, env: Readonly<Record<string, string | undefined>>): string {
  const [, prefix] = packageRunners.find(([folder]) => folder.test(script)) ?? [];
  if (prefix !== undefined) {
    return `${prefix}@danube-messaging/client`;
  }
  const runner = env["npm_lifecycle_event"] ?? "";
  // On Windows and with pnpm, bin entries are wrapper scripts that run the file itself.
  return /[\\/](danube-js|main\.js)$/.test(script) && /^(npx|bunx)$/.test(runner) ? `${runner} danube-js` : "danube-js";
}

/** The name of this CLI, for use in suggested commands. */
export const cliName: string = detectInvocation(process.argv[1] ?? "", process.env);
