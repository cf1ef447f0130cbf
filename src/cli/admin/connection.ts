import process from "node:process";
import type { Admin } from "../../admin/admin.ts";
import { connectAdmin } from "../../admin/connect-admin.ts";
import { hasErrorCode, matchesBrokerMessage } from "../../admin/errors.ts";
import {
  accessOptions,
  adminUrlOption,
  arePlaintext,
  configuredBrokers,
  defaultBroker,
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

/**
 * Like {@link withAdmin}, for a command that also connects as a client. Both must reach the same cluster, so it uses
 * `DANUBE_ADMIN_URL` only if the client's brokers do not serve the admin API.
 */
export async function withClientsAdmin<T>(
  values: Values<typeof adminOptions>,
  callback: (admin: Admin) => Promise<T>,
): Promise<T> {
  const ofBrokers = { ...values, broker: [...(configuredBrokers(values) ?? [defaultBroker])] };
  const needsVariable =
    values.admin === undefined && configuredAdmin(values) !== undefined && !(await withAdmin(ofBrokers, isServed));
  return withAdmin(needsVariable ? values : ofBrokers, callback);
}

function isServed({ brokers }: Admin): Promise<boolean> {
  // A proxy denies the admin API as a whole, whereas a token that cannot list the brokers may still allow other calls.
  const isBlocked = (error: unknown) =>
    hasErrorCode(error, "PERMISSION_DENIED") && !matchesBrokerMessage(error, /no binding grants/i);
  return brokers.list().then(
    () => true,
    (error) => !hasErrorCode(error, "UNSUPPORTED") && !isBlocked(error),
  );
}

/** The admin URL, if any. `--broker` takes precedence over the variable, which may point to another cluster. */
export function configuredAdmin({ admin, broker }: Values<typeof adminOptions>): string | undefined {
  return admin ?? (broker === undefined ? process.env["DANUBE_ADMIN_URL"] || undefined : undefined);
}

function createAdminClient(values: Values<typeof adminOptions>, timeoutMs: number | undefined): Admin {
  const url = configuredAdmin(values);
  const brokers = configuredBrokers(values) ?? [defaultBroker];
  const access = resolveAccess(values, url === undefined ? brokers : [url]);
  try {
    const urls = url ?? resolveBrokerUrls(values, brokers, access).join();
    // A broker with TLS may keep its admin port in plaintext. The TLS flags then describe only the client port.
    const tls = url !== undefined && arePlaintext([url]) ? undefined : access.tls;
    return connectAdmin({ url: urls, timeoutMs, ...access, tls });
  } catch (error) {
    const urlSource = url === undefined ? "--broker" : values.admin === undefined ? "DANUBE_ADMIN_URL" : "--admin";
    throw error instanceof TypeError ? new UsageError(toCliMessage(error, { url: urlSource })) : error;
  }
}
