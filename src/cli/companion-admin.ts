import process from "node:process";
import type { Admin } from "../admin/admin.ts";
import { splitAddresses } from "../cluster/routing/brokers-option.ts";
import { type ConnectionValues, configuredBrokers, resolveConnectOptions } from "./connection.ts";
import { printError } from "./output.ts";

/**
 * Runs `callback` with an admin client for the brokers in `values`. Intended for commands that also connect as a
 * regular client. The default timeout is short, because most of these commands use the admin API only for cleanup.
 */
export async function withCompanionAdmin<T>(
  values: ConnectionValues & { admin?: string | undefined; adminTimeoutMs?: string | undefined },
  callback: (admin: Admin) => Promise<T>,
): Promise<T> {
  const admin = values.admin ?? (process.env["DANUBE_ADMIN_URL"] || undefined);
  // Import lazily, because the module takes about 250 ms to load, which would delay startup.
  const { brokersServeAdminApi, withAdmin } = await import("./admin/connection.ts");
  // Pass the client's brokers explicitly, because the default local admin port may belong to a different broker.
  const broker = [resolveConnectOptions(values).brokers].flat();
  const options = { ...values, broker, "timeout-ms": values.adminTimeoutMs ?? "2000" };
  if (admin !== values.admin && overridesEnvironment(values)) {
    if (await brokersServeAdminApi(options)) {
      return withAdmin(options, callback);
    }
    // `--broker` may be another address of the same cluster, whose admin port cannot be discovered. Without
    // `DANUBE_URL`, nothing suggests a second cluster.
    if (configuredBrokers({})) {
      printError("danube: using DANUBE_ADMIN_URL; if --broker belongs to another cluster, pass --admin");
    }
  }
  return withAdmin({ ...options, admin }, callback);
}

/** Whether `--broker` names none of the brokers in `DANUBE_URL`, whose cluster `DANUBE_ADMIN_URL` belongs to. */
function overridesEnvironment({ broker }: ConnectionValues): boolean {
  const addressOf = (url: string) => url.replace(/^https?:\/\/|\/$/g, "");
  const defaults = configuredBrokers({})?.map(addressOf);
  return Boolean(broker?.flatMap(splitAddresses).every((url) => !defaults?.includes(addressOf(url))));
}
