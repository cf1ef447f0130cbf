import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import type { Runtime } from "../scripts/runtimes.ts";
import type { connect } from "../src/entries/main.ts";
import type { Row } from "./row.ts";

export type Connect = typeof connect;

/** Returns the main entry point of a checkout: the built module for Node and Bun, and the source for Deno. */
export function entryOf(root: string, runtime: Runtime): string {
  const { exports } = JSON.parse(readFileSync(`${root}/${runtime === "deno" ? "deno" : "package"}.json`, "utf8"));
  const main = exports["."];
  return pathToFileURL(`${root}/${runtime === "deno" ? main : (main[runtime] ?? main.default)}`).href;
}

/** Loads another checkout from its sources, as the benchmark loads this one. */
export async function loadConnect(root: string): Promise<Connect> {
  return (await import(entryOf(root, "deno"))).connect;
}

/** The name of the row that runs the same load with the other checkout. */
export function otherCheckoutName(name: string): string {
  return `other ${name}`;
}

export function toOtherCheckoutRow(row: Row): Row {
  return { ...row, name: otherCheckoutName(row.name), baselines: [] };
}
