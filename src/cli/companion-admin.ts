import process from "node:process";
import type { Admin } from "../admin/admin.ts";
import { splitAddresses } from "../cluster/routing/brokers-option.ts";
import { type ConnectionValues, configuredBrokers, resolveConnectOptions } from "./connection.ts";
import { UsageError } from "./usage.ts";

// The admin API for commands that also connect as a regular client.

export type CompanionValues = ConnectionValues & { admin?: string | undefined };

/** Short, because most commands use the admin API only for cleanup. */
const defaultTimeoutMs = 2_000;

/** Imports lazily, because the module takes about 250 ms to load, which would delay startup. */
const loadConnection = () => import("./admin/connection.ts");

/** Runs `callback` with an admin client for the brokers in `values`. Call {@link checkSameCluster} first. */
export async function withCompanionAdmin<T>(
  values: CompanionValues & { adminTimeoutMs?: string | undefined },
  callback: (admin: Admin) => Promise<T>,
): Promise<T> {
  const { withAdmin } = await loadConnection();
  return withAdmin(await resolveAdminValues(values, values.adminTimeoutMs), callback);
}

async function resolveAdminValues(values: CompanionValues, timeoutMs = String(defaultTimeoutMs)) {
  const { brokersServeAdminApi } = await loadConnection();
  // Pass the client's brokers explicitly, because the default local admin port may belong to a different broker.
  const broker = [resolveConnectOptions(values).brokers].flat();
  const options = { ...values, broker, "timeout-ms": timeoutMs };
  // Otherwise, `--broker` may be another address of the same cluster, whose admin port cannot be discovered.
  const ignoresVariable = mixesFlagAndEnvironment(values) && (await brokersServeAdminApi(options));
  return { ...options, admin: ignoresVariable ? undefined : configuredAdmin(values) };
}

/**
 * Rejects if the configured admin address belongs to another cluster than the brokers. A command that uses both calls
 * this before it changes anything.
 */
export async function checkSameCluster(values: CompanionValues, topic: string): Promise<void> {
  // The command reports invalid options and unreachable addresses when it needs them.
  const contradiction = configuredAdmin(values) && (await compareClusters(values, topic).catch(() => undefined));
  if (contradiction) {
    const brokerSource = values.broker ? "--broker" : configuredBrokers({}) ? "DANUBE_URL" : "the default broker";
    const adminSource = values.admin === undefined ? "DANUBE_ADMIN_URL" : "--admin";
    throw new UsageError(
      `${brokerSource} and ${adminSource} belong to different clusters: ${contradiction}; pass --broker and --admin with the addresses of one cluster`,
    );
  }
}

async function compareClusters(values: CompanionValues, topic: string): Promise<string | undefined> {
  const [{ withAdmin }, { findContradiction }, { withCluster }, options] = await Promise.all([
    loadConnection(),
    import("./admin/same-cluster.ts"),
    import("./admin/with-cluster.ts"),
    resolveAdminValues(values),
  ]);
  const compare = (admin: Admin) =>
    withCluster(values, (cluster) => findContradiction(admin, cluster, topic), defaultTimeoutMs);
  return options.admin && withAdmin(options, compare);
}

/** The admin URL specified with `--admin` or `DANUBE_ADMIN_URL`, if any. */
export function configuredAdmin({ admin }: CompanionValues): string | undefined {
  return admin ?? (process.env["DANUBE_ADMIN_URL"] || undefined);
}

/** Whether the admin URL comes from `DANUBE_ADMIN_URL`, although `--broker` names none of the brokers in `DANUBE_URL`. */
export function mixesFlagAndEnvironment({ broker, admin }: CompanionValues): boolean {
  const addressOf = (url: string) => url.replace(/^https?:\/\/|\/$/g, "");
  const defaults = configuredBrokers({})?.map(addressOf);
  const isOtherBroker = Boolean(broker?.flatMap(splitAddresses).every((url) => !defaults?.includes(addressOf(url))));
  return admin === undefined && configuredAdmin({}) !== undefined && isOtherBroker;
}
