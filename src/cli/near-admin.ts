import process from "node:process";
import type { Admin } from "../admin/admin.ts";
import { type ConnectionValues, connectOptions } from "./connection.ts";

/**
 * Runs `work` against the admin API of the brokers in `values`, for commands that also connect as a client. The default
 * timeout is short, which suits commands that only use it to clean up.
 */
export async function withNearAdmin<T>(
  values: ConnectionValues & { admin?: string | undefined; adminTimeoutMs?: string | undefined },
  work: (admin: Admin) => Promise<T>,
): Promise<T> {
  const admin = values.admin ?? (process.env["DANUBE_ADMIN_URL"] || undefined);
  // Import lazily, because the module takes about 250 ms to load, which would delay startup.
  const { withAdmin } = await import("./admin/connection.ts");
  // Without `--broker`, use the broker that the client connected to, not whichever one has the local admin port.
  const broker = [connectOptions(values).brokers].flat();
  return withAdmin({ ...values, broker, admin, "timeout-ms": values.adminTimeoutMs ?? "2000" }, work);
}
