// Type tests for stored options. This file is only compiled, by `npm run check`.
import type { ConnectOptions } from "@danube-messaging/client";
import type { AdminOptions } from "@danube-messaging/client/admin";

declare function read(path: string): Promise<string>;

const url = "https://localhost:6650";

export const connectOptions: ConnectOptions[] = [
  { brokers: url, tls: { ca: () => read("ca.pem"), serverName: "broker" } },
  { brokers: url, tls: async () => ({ ca: await read("ca.pem") }) },
];

export const adminOptions: AdminOptions = { url, tls: { ca: () => read("ca.pem") } };
