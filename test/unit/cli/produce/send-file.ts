// Runs `danube-js produce` on a file, against a broker that lasts as long as the importing test file.

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, vi } from "vitest";
import { produce } from "../../../../src/cli/produce.ts";
import { type EmbeddedBroker, startBroker } from "../../../../src/entries/testing.ts";
import { lateBrokerNotice } from "../../../support/command.ts";

export let broker: EmbeddedBroker;
export let folder: string;
export let topics = 0;

beforeAll(async () => {
  broker = await startBroker();
  folder = await mkdtemp(join(tmpdir(), "danube-files-"));
});
afterAll(async () => {
  await broker.close();
  await rm(folder, { recursive: true });
});

export interface ProduceResult {
  code: number;
  payloads: string[];
  keys: (string | undefined)[];
  stderr: string;
}

/** Publishes a file. Payloads are returned as Latin-1 strings, one character per byte. */
export async function send(name: string, content: string | Uint8Array, ...args: string[]): Promise<ProduceResult> {
  const topic = `/default/files-${++topics}-end`;
  const file = join(folder, `${topics}-${name}`);
  await writeFile(file, content);
  const errorSpy = vi.spyOn(console, "error").mockImplementation(() => {});
  try {
    const code = await produce
      .run([topic, file, "--broker", broker.urls[0] as string, ...args])
      .catch((error: Error) => {
        console.error(error.message);
        return 1;
      });
    const messages = broker.messages(topic);
    return {
      code,
      payloads: messages.map(({ payload }) => Buffer.from(payload).toString("latin1")),
      keys: messages.map(({ key }) => key),
      stderr: `${errorSpy.mock.calls.join("\n")}\n`.replace(lateBrokerNotice, "").slice(0, -1),
    };
  } finally {
    errorSpy.mockRestore();
  }
}
