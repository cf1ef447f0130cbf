import type { Schemas } from "../../registry/schemas.ts";
import { connectionOptions, connectTo } from "../connection.ts";
import type { Values } from "../options.ts";
import { checked, wholeNumber } from "../usage.ts";

const resultOptions = {
  json: { type: "boolean", help: "print JSON; schema ids are strings in it" },
  "timeout-ms": {
    type: "string",
    value: "MS",
    help: "for the whole, waiting for brokers included (default: 60000)",
  },
} as const;

/** The options of every command about the registry. */
export const registryOptions: typeof resultOptions & typeof connectionOptions = {
  ...resultOptions,
  ...connectionOptions,
};

/** Does `work` with the registry, and closes the connections. */
export async function withRegistry<T>(
  values: Values<typeof registryOptions>,
  work: (schemas: Schemas) => Promise<T>,
): Promise<T> {
  const danube = await connectTo(values, { createTimeoutMs: wholeNumber("timeout-ms", values["timeout-ms"], 1) });
  try {
    return await checked(() => work(danube.schemas));
  } finally {
    await danube.close();
  }
}
