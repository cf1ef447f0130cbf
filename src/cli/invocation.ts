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
  // On Windows and with pnpm, bin entries are wrapper scripts, so the invoked name is not available.
  const [, link, file] = /[\\/](?:(danube|danube-js|client)|(main\.js))$/.exec(script) ?? [];
  const name = link ?? "danube";
  const runner = env["npm_lifecycle_event"] ?? "";
  return (link || file) && /^(npx|bunx)$/.test(runner) ? `${runner} ${name}` : name;
}

/** The name of this CLI, for use in suggested commands. */
export const cliName: string = detectInvocation(process.argv[1] ?? "", process.env);
