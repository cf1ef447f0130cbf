import { exec } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import type { Interceptor } from "@connectrpc/connect";
import { splitAddresses } from "../../../src/cluster/routing/brokers-option.ts";
import { readArrivals } from "./arrivals.ts";
import type { Fixture } from "./fixture.ts";
import type { Setup } from "./row.ts";
import { brokerHeader } from "./rows/any.ts";

const run = promisify(exec);

const asBroker: Interceptor = (next) => (request) => {
  request.header.set(brokerHeader, "test");
  return next(request);
};

/** Describes already running brokers, as configured by environment variables. */
export async function createRealFixture(setup: Setup, env: Record<string, string | undefined>): Promise<Fixture> {
  const urls = splitAddresses(env["DANUBE_TEST_URL"] ?? "");
  if (urls.length === 0) {
    throw new Error("DANUBE_TEST_URL must be set to the broker URLs");
  }
  const admin = async (args: string): Promise<string> => {
    const command = env["DANUBE_TEST_ADMIN"];
    if (command === undefined) {
      throw new Error("DANUBE_TEST_ADMIN must be set to the danube-admin command");
    }
    return (await run(`${command} ${args}`)).stdout;
  };
  const secured = setup === "secure" || setup === "no-jwt";
  const ca = env["DANUBE_TEST_CA"];
  const token = async (subject: string): Promise<string> => {
    const text = await admin(
      `security tokens create --subject ${subject} --secret-key ${env["DANUBE_TEST_JWT_SECRET"]}`,
    );
    const found = /[\w-]+\.[\w-]+\.[\w-]+/.exec(text);
    if (!found) {
      throw new Error(`no token found in the danube-admin output: ${text}`);
    }
    return found[0];
  };
  const tokens = secured
    ? { all: await token("admin"), nothing: await token("nobody-in-particular") }
    : { all: "", nothing: "" };
  return {
    urls,
    broker: "real",
    setup,
    options: {
      ...(ca !== undefined && { tls: { ca: readFileSync(ca, "utf8") } }),
      ...(secured && { token: tokens.all }),
      ...(setup === "no-jwt" && { interceptors: [asBroker] }),
    },
    tokens,
    persistent: { topic: env["DANUBE_TEST_TOPIC"] ?? "", subject: env["DANUBE_TEST_SUBJECT"] ?? "" },
    admin: {
      unload: async (topic) => void (await admin(`topics unload ${topic}`)),
      remove: async (topic) => void (await admin(`topics delete ${topic}`)),
    },
    read: (topic, options) => readArrivals(options, topic),
  };
}
