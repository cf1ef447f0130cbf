import { portableCases } from "../../contract/all-cases.ts";
import { type Fixture, type Instruments, runCase } from "../../contract/fixture.ts";

/** A case to run, and the brokers to run it against. */
export interface Order {
  name: string;
  world: Fixture;
}

/** The result of a case. */
export interface CaseResult {
  /** The error, if the case failed. */
  failure?: string;
}

const problems: string[] = [];
addEventListener("unhandledrejection", (event) => problems.push(String(event.reason?.stack ?? event.reason)));
addEventListener("error", (event) => problems.push(event.message));

/** Serves the contract cases: each POST runs one case, and GET returns the uncaught errors. */
export function createHandler(instruments: (fixture: Fixture) => Instruments): (request: Request) => Promise<Response> {
  return async (request) =>
    Response.json(
      request.method === "POST" ? await executeCase((await request.json()) as Order, instruments) : problems,
    );
}

async function executeCase(
  { name, world }: Order,
  instruments: (fixture: Fixture) => Instruments,
): Promise<CaseResult> {
  const found = portableCases.find((testCase) => testCase.name === name);
  if (!found) {
    return { failure: `case not found: ${name}` };
  }
  try {
    await runCase(found, world, instruments(world));
    return {};
  } catch (error) {
    return { failure: described(error) };
  }
}

function described(error: unknown): string {
  const { name, message, stack, cause } = error as Error;
  const description = stack?.includes(message) ? stack : `${name}: ${message}\n${stack}`;
  return cause === undefined ? description : `${description}\nfrom ${described(cause)}`;
}
