import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Program, startProgram } from "./external-programs.ts";

// Starts reverse proxies with the configurations of the manual, in front of the first broker.

interface ProxyProgram {
  /** The language of its code block in the manual. */
  language: string;
  /** Adds what a test needs: a listener on loopback only, one process, and no files outside of `folder`. */
  complete(config: string, folder: string): string;
  args(file: string): string[];
}

const nginxTempPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];

type ProxyName = "caddy" | "nginx" | "haproxy" | "nghttpx";

const programs: Record<ProxyName, ProxyProgram> = {
  caddy: {
    language: "caddyfile",
    complete: (config, folder) =>
      config.replace("{", `{\nadmin off\ndefault_bind 127.0.0.1\nstorage file_system ${folder}`),
    args: (file) => ["run", "--adapter", "caddyfile", "--config", file],
  },
  nginx: {
    language: "nginx",
    complete: (config, folder) => `
      daemon off; master_process off; pid ${folder}/pid; events { worker_connections 4096; }
      http {
        access_log off; ${nginxTempPaths.map((name) => `${name}_temp_path ${folder}/${name};`).join(" ")}
        ${config.replace("listen ", "listen 127.0.0.1:")}
      }`,
    args: (file) => ["-e", "stderr", "-c", file],
  },
  haproxy: {
    language: "haproxy",
    complete: (config) => `global\n  maxconn 1000\n${config.replace("bind :", "bind 127.0.0.1:")}`,
    args: (file) => ["-db", "-f", file],
  },
  nghttpx: {
    language: "nghttpx",
    complete: (config) => config.replace("=*,", "=127.0.0.1,"),
    args: (file) => [`--conf=${file}`, "--single-process", "--workers=1", "--log-level=WARN"],
  },
};

export type StartProxy = (port: number, brokerUrls: readonly string[]) => Promise<Program>;

function starter(command: ProxyName): StartProxy {
  return async (port, [brokerUrl]) => {
    const { language, complete, args } = programs[command];
    const page = readFileSync(new URL("../../docs/proxies.md", import.meta.url), "utf8");
    const [, documented = ""] = new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, "ms").exec(page) ?? [];
    const ports: Record<string, string> = { 8080: String(port), 6650: new URL(brokerUrl as string).port };
    const config = documented.replace(/\b(8080|6650)\b/g, (match) => ports[match] as string);
    const folder = mkdtempSync(join(tmpdir(), `danube-${command}-`));
    const file = join(folder, "config");
    writeFileSync(file, complete(config, folder));
    const program = await startProgram(command, args(file), port);
    return { pid: program.pid, end: () => program.end().then(() => rmSync(folder, { recursive: true })) };
  };
}

export const documentedProxies: Readonly<Record<ProxyName, StartProxy>> = {
  caddy: starter("caddy"),
  nginx: starter("nginx"),
  haproxy: starter("haproxy"),
  nghttpx: starter("nghttpx"),
};
