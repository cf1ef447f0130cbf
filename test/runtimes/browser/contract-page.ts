// Runs the contract suite in a browser, one case per call.
import "./node-for-avsc.ts";
import { portableCases } from "../../contract/all-cases.ts";
import { type Fixture, runCase } from "../../contract/fixture.ts";
import { webInstruments } from "../../contract/instruments-web.ts";

declare global {
  /** Runs a case and returns its failure, if any. */
  var runContractCase: (name: string, fixture: Fixture) => Promise<string | undefined>;
}

globalThis.runContractCase = async (name, fixture) => {
  const found = portableCases.find((testCase) => testCase.name === name);
  if (!found) {
    return `unknown contract case: ${name}`;
  }
  try {
    await runCase(found, fixture, webInstruments(fixture.urls[0] as string));
    return undefined;
  } catch (error) {
    return (error as Error).stack ?? String(error);
  }
};
