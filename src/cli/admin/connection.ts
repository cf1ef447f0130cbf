import process from "node:process";
import type { Admin } from "../../admin/admin.ts";
import { connectAdmin, servesAdminApi } from "../../admin/connect-admin.ts";
import {
  accessOptions,
  adminUrlOption,
  arePlaintext,
  configuredBrokers,
  resolveAccess,
  resolveBrokerUrls,
} from "../connection.ts";
import { toCliMessage } from "../error-messages.ts";
import type { Values } from "../options.ts";
import { parseInteger, UsageError, withUsageErrors } from "../usage.ts";

const baseOptions = {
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
export const adminOptions: typeof baseOptions & typeof adminUrlOption & typeof accessOptions = {
  ...baseOptions,
  ...adminUrlOption,
  ...accessOptions,
};

/** Runs `callback` with an admin client, then closes it. */
export async function withAdmin<T>(
  values: Values<typeof adminOptions>,
  callback: (admin: Admin) => Promise<T>,
): Promise<T> {
  const timeoutMs = parseInteger("timeout-ms", values["timeout-ms"], 1);
  const admin = await withUsageErrors(() => createAdminClient(values, timeoutMs));
  try {
    return await withUsageErrors(() => callback(admin));
  } finally {
    await admin.close();
  }
}

/** Whether the addresses in `--broker` serve the admin API. */
export function brokersServeAdminApi(values: Values<typeof adminOptions>): Promise<boolean> {
  const { broker: brokers = [] } = values;
  const timeoutMs = parseInteger("timeout-ms", values["timeout-ms"], 1);
  const access = resolveAccess(values, brokers);
  return withUsageErrors(() => servesAdminApi(resolveBrokerUrls(values, brokers, access), { ...access, timeoutMs }));
}

/** Creates an admin client. Flags take precedence over environment variables, which may point to another cluster. */
function createAdminClient(values: Values<typeof adminOptions>, timeoutMs: number | undefined): Admin {
  const envUrl = values.broker === undefined ? process.env["DANUBE_ADMIN_URL"] || undefined : undefined;
  const url = values.admin ?? envUrl;
  const brokers = url === undefined ? configuredBrokers(values) : undefined;
  const access = resolveAccess(values, brokers ?? [url ?? "http://127.0.0.1"]);
  try {
    const urls = brokers ? resolveBrokerUrls(values, brokers, access).join() : (url ?? "127.0.0.1");
    // A broker with TLS may keep its admin port in plaintext. The TLS flags then describe only the client port.
    const tls = url !== undefined && arePlaintext([url]) ? undefined : access.tls;
    return connectAdmin({ url: urls, timeoutMs, ...access, tls });
  } catch (error) {
    const urlSource = brokers ? "--broker" : values.admin === undefined ? "DANUBE_ADMIN_URL" : "--admin";
    throw error instanceof TypeError ? new UsageError(toCliMessage(error, { url: urlSource })) : error;
  }
}
