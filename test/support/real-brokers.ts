import process from "node:process";
import { splitAddresses } from "../../src/cluster/routing/brokers-option.ts";

/** A real cluster that tests may damage: they create and delete topics, and drain brokers. */
export interface RealBrokers {
  /** Every broker of the cluster. */
  readonly urls: string[];
  /** The admin API of one of them. */
  readonly adminUrl: string | undefined;
}

const urls = splitAddresses(process.env["DANUBE_TEST_URL"] ?? "");

/**
 * The cluster that `DANUBE_TEST_URL` and `DANUBE_TEST_ADMIN_URL` specify. Without them, tests use the embedded broker.
 * Tests never read `DANUBE_URL` or `DANUBE_ADMIN_URL`: those belong to the CLI, and may point at production.
 */
export const realBrokers: RealBrokers | undefined =
  urls.length > 0 ? { urls, adminUrl: process.env["DANUBE_TEST_ADMIN_URL"] || undefined } : undefined;
