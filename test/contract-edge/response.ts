import { everywhereCases } from "../contract/all-cases.ts";
import { type Instruments, runCase, type World } from "../contract/fixture.ts";

/** A case to run, and the brokers to run it against. */
export interface Order {
  name: string;
  world: World;
}

/** The result of a case. */
export interface Verdict {
  /** The error, if the case failed. */
  failure?: string;
}

const problems: string[] = [];
addEventListener("unhandledrejection", (event) => problems.push(String(event.reason?.stack ?? event.reason)));
addEventListener("error", (event) => problems.push(event.message));

/** Serves the contract cases: each POST runs one case, and GET returns the uncaught errors. */
export function answering(instruments: (world: World) => Instruments): (request: Request) => Promise<Response> {
  return async (request) =>
    Response.json(request.method === "POST" ? await judge((await request.json()) as Order, instruments) : problems);
}

async function judge({ name, world }: Order, instruments: (world: World) => Instruments): Promise<Verdict> {
  const found = everywhereCases.find((one) => one.name === name);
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
  const own = stack?.includes(message) ? stack : `${name}: ${message}\n${stack}`;
  return cause === undefined ? own : `${own}\nfrom ${described(cause)}`;
}
