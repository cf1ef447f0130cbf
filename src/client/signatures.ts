import { checkArguments, directCall, type Signatures } from "../lib/arguments.ts";
import type { Danube } from "./danube.ts";

export const clientSignatures: Signatures<Danube> = {
  createProducer: "async (options)",
  subscribe: "async (options)",
  createRequester: "async (options)",
  cancel: "async (options)",
  ready: "async ()",
  health: "(options)",
  status: "()",
  close: "async (options)",
};

export function checkConnectArguments(args: ArrayLike<unknown>): void {
  checkArguments('connect({ brokers: "host:port", ...options })', 1, args, directCall);
}
