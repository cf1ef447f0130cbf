import type { Schemas } from "../../registry/schemas.ts";
import { connectionOptions, connectTo } from "../connection.ts";
import type { Values } from "../options.ts";
import { checked, wholeNumber } from "../usage.ts";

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

/** Runs `work` with the schema registry, then closes the client. */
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
