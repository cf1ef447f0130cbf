import process from "node:process";
import type { Admin } from "../admin/admin.ts";
import { type ConnectionValues, resolveConnectOptions } from "./connection.ts";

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
  const { withAdmin } = await import("./admin/connection.ts");
  // Pass the client's brokers explicitly, because the default local admin port may belong to a different broker.
  const broker = [resolveConnectOptions(values).brokers].flat();
  return withAdmin({ ...values, broker, admin, "timeout-ms": values.adminTimeoutMs ?? "2000" }, callback);
}
