import type { Schemas } from "../../registry/schemas.ts";
import { connectClient, connectionOptions } from "../connection.ts";
import type { Values } from "../options.ts";
import { parseInteger, withUsageErrors } from "../usage.ts";

const resultOptions = {
  json: { type: "boolean", help: "print the result as JSON, with schema IDs as strings" },
  "timeout-ms": {
    type: "string",
    value: "MS",
    help: "timeout for each registry operation, including waiting for brokers (default: 60000)",
  },
} as const;

/** The options of every schema command. */
export const registryOptions: typeof resultOptions & typeof connectionOptions = {
  ...resultOptions,
  ...connectionOptions,
};

/** Runs `callback` with the schema registry, then closes the client. */
export async function withRegistry<T>(
  values: Values<typeof registryOptions>,
  callback: (schemas: Schemas) => Promise<T>,
): Promise<T> {
  const danube = await connectClient(values, { createTimeoutMs: parseInteger("timeout-ms", values["timeout-ms"], 1) });
  try {
    return await withUsageErrors(() => callback(danube.schemas));
  } finally {
    await danube.close();
  }
}
