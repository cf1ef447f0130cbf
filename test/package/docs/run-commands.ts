// Runs the `danube-js` commands of a shell block in the docs.

import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect } from "vitest";
import { run } from "../../../scripts/run.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import type { Block } from "../../support/doc-blocks.ts";

/** The target of a copy between clusters. */
const otherBroker = "other:6650";
const properties = { id: { type: "string" } };

/** The files that the commands assume. */
const files: Readonly<Record<string, string>> = {
  "app.log": "started\nstopped\n",
  "access.log": "GET / user=ada\n",
  "contract.pdf": "%PDF-1.7\n",
  "orders.jsonl": '{"id":"o-1","total":12,"customer":{"id":"c-7"}}\n',
  "orders.csv": "id,customer\no-1,c-7\n",
  "order.schema.json": JSON.stringify({ type: "object", properties }),
  "next.schema.json": JSON.stringify({ type: "object", properties: { ...properties, note: { type: "string" } } }),
  "payments.jsonl": '{"id":"p-1"}\n',
  "payment.avsc": JSON.stringify({ type: "record", name: "Payment", fields: [{ name: "id", type: "string" }] }),
};

/** Returns the commands that use a broker. */
export function commandsOf({ code }: Block): string[] {
  return code
    .replaceAll(/ +#.*$/gm, "")
    .split(/(?<![|&\\])\n/)
    .filter((line) => /(^|\|)\s*danube-js (produce|consume|schema|topics|subscriptions|namespaces) /.test(line));
}

/** Makes a command end soon, without a terminal or other tools. */
function unattended(command: string): string {
  const line = command
    .replace("tail -n 0 -F", "cat")
    .replace(/\| jq .*/, "")
    .replace(/--(for|idle) \w+/, "--$1 1s")
    .replace(/(topics|namespaces|schema) delete|subscriptions unsubscribe/, "$& --yes");
  return /--(for|idle|until-end)\b/.test(line) ? line : line.replace("danube-js consume", "$& --for 1s");
}

export async function runCommands(broker: EmbeddedBroker, folder: string, block: Block): Promise<void> {
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(join(folder, name), content);
  }
  await using other = await startBroker();
  const env = { CLI: resolve("dist/src/cli/main.js"), DANUBE_URL: broker.urls[0], DANUBE_ADMIN_URL: broker.adminUrl };
  for (const command of commandsOf(block)) {
    const line = unattended(command).replace(otherBroker, other.urls.join());
    const script = `set -o pipefail; danube-js() { node "$CLI" "$@"; }; ${line}`;
    const { code, output } = await run("bash", ["-c", script], { cwd: folder, env, timeoutMs: 90_000 });
    expect(code, `${block.name}: ${command}\n${output}`).toBe(0);
  }
}
