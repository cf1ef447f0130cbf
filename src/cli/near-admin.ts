import process from "node:process";
import type { Admin } from "../admin/admin.ts";
import { type ConnectionValues, connectOptions } from "./connection.ts";

/**
 * Does `work` with the administration of the brokers that `values` name, for commands that talk to brokers, too. Those that only clean up by it say nothing of
 * its time.
 */
export async function withNearAdmin<T>(
  values: ConnectionValues & { admin?: string | undefined; adminTimeoutMs?: string | undefined },
  work: (admin: Admin) => Promise<T>,
): Promise<T> {
  const admin = values.admin ?? (process.env["DANUBE_ADMIN_URL"] || undefined);
  // It takes a quarter of a second to load, which is not wanted before the command begins.
  const { withAdmin } = await import("./admin/connection.ts");
  // Where no broker is named, it is the one that the command has talked to, and not any on this machine.
  const broker = [connectOptions(values).brokers].flat();
  return withAdmin({ ...values, broker, admin, "timeout-ms": values.adminTimeoutMs ?? "2000" }, work);
}
