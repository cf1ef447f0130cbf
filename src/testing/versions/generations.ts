import { checkOneOf } from "../../lib/check.ts";
import { hasFeature, type Version } from "./features.ts";

/** A Danube version that the embedded broker can emulate. Each value covers all releases that use the same protocol. */
export type BrokerGeneration = "0.4" | "0.5" | "0.6" | "0.7" | "0.15" | "0.17" | "0.19" | "0.23";

/** The exact release that each generation emulates. */
const versions: Readonly<Record<BrokerGeneration, Version>> = {
  "0.4": "0.4.0",
  "0.5": "0.5.2",
  "0.6": "0.6.0",
  "0.7": "0.7.2",
  "0.15": "0.15.1",
  "0.17": "0.17.0",
  "0.19": "0.19.0",
  "0.23": "0.23.0",
};

export const generations = Object.keys(versions) as readonly BrokerGeneration[];

export function versionOf(generation: BrokerGeneration = "0.23"): Version {
  checkOneOf("generation", generation, generations);
  return versions[generation];
}

/** Whether brokers of a generation serve the admin API on a separate port. */
export function hasAdminPort(generation?: BrokerGeneration): boolean {
  return !hasFeature(versionOf(generation), "adminOnClientPort");
}
