import { InvalidArgument, PermissionDenied, Unimplemented } from "../../wire/code.ts";
import type { CallName, ErrorRule } from "./error-table.ts";

// The responses that only brokers before Danube 0.23 return.

export const drainingPattern: RegExp = /draining or closed/i;

const sendCalls: readonly CallName[] = ["SendMessage"];

// biome-ignore format: one rule per line
export const legacyRules: readonly ErrorRule[] = [
  { calls: ["Authenticate"], status: InvalidArgument, text: /api key/i, code: "UNAUTHENTICATED" },
  { calls: ["Authenticate"], status: Unimplemented, code: "UNSUPPORTED", hint: 'Danube 0.11 or later requires a JWT as "token"', options: ["token"] },
  { calls: sendCalls, status: PermissionDenied, text: drainingPattern, code: "UNAVAILABLE", action: "locate" },
  { calls: sendCalls, status: PermissionDenied, text: /not attached to topic|topic \S+ not found in (registry|worker)/i, code: "UNAVAILABLE", action: "locate" },
];
