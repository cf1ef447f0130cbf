import process from "node:process";
import type { Admin } from "../../admin/admin.ts";
import { connectAdmin } from "../../entries/admin.ts";
import { accessOf, accessOptions, namedBrokers, ownPortOption, urlsOf } from "../connection.ts";
import { inFlags } from "../error-messages.ts";
import type { Values } from "../options.ts";
import { checked, UsageError, wholeNumber } from "../usage.ts";

const ownOptions = {
  json: { type: "boolean", help: "print the result as JSON" },
  "timeout-ms": { type: "string", value: "MS", help: "timeout for each request (default: 10000)" },
  broker: {
    type: "string",
    short: "b",
    multiple: true,
    value: "URL",
    help: "broker URLs of one cluster, comma-separated; may be repeated (default: $DANUBE_URL, or a local broker)",
    heading: "Connection",
  },
} as const;

/** The options of every command that uses the admin API. */
export const adminOptions: typeof ownOptions & typeof ownPortOption & typeof accessOptions = {
  ...ownOptions,
  ...ownPortOption,
  ...accessOptions,
};

/** Runs `work` with an admin client, then closes it. */
export async function withAdmin<T>(
  values: Values<typeof adminOptions>,
  work: (admin: Admin) => Promise<T>,
): Promise<T> {
  const timeoutMs = wholeNumber("timeout-ms", values["timeout-ms"], 1);
  const admin = await checked(() => connectTo(values, timeoutMs));
  try {
    return await checked(() => work(admin));
  } finally {
    await admin.close();
  }
}

/** Creates an admin client. Flags take precedence over environment variables, which may point to another cluster. */
function connectTo(values: Values<typeof adminOptions>, timeoutMs: number | undefined): Admin {
  const variable = values.broker === undefined ? process.env["DANUBE_ADMIN_URL"] || undefined : undefined;
  const url = values.admin ?? variable;
  const brokers = url === undefined ? namedBrokers(values) : undefined;
  const access = accessOf(values, brokers ?? [url ?? "http://127.0.0.1"]);
  try {
    return connectAdmin({
      url: brokers ? urlsOf(values, brokers, access).join() : (url ?? "127.0.0.1"),
      timeoutMs,
      ...access,
    });
  } catch (error) {
    const from = brokers ? "--broker" : values.admin === undefined ? "DANUBE_ADMIN_URL" : "--admin";
    throw error instanceof TypeError ? new UsageError(inFlags(error, { url: from })) : error;
  }
}
