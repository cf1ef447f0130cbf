// Runs the contract suite in a browser, one case per call.
import "./node-for-avsc.ts";
import { everywhereCases } from "../contract/all-cases.ts";
import { runCase, type World } from "../contract/fixture.ts";
import { webInstruments } from "../contract/instruments-web.ts";

declare global {
  /** Runs a case and returns its failure, if any. */
  var runContractCase: (name: string, world: World) => Promise<string | undefined>;
}

globalThis.runContractCase = async (name, world) => {
  const found = everywhereCases.find((one) => one.name === name);
  if (!found) {
    return `unknown contract case: ${name}`;
  }
  try {
    await runCase(found, world, webInstruments(world.urls[0] as string));
    return undefined;
  } catch (error) {
    return (error as Error).stack ?? String(error);
  }
};
