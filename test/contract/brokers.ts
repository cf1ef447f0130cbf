import { afterAll } from "vitest";
import { startBrokerProcess } from "../../scripts/embedded.ts";
import { documentedProxies, type StartProxy } from "../support/documented-proxies.ts";
import { freePort, startEnvoy, startGrpcWebEnvoy } from "../support/external-programs.ts";
import { realBrokers } from "../support/real-brokers.ts";
import { refusingPort } from "../support/refusing-port.ts";
import type { Parameters } from "../support/runner/suites.ts";
import type { Fixture } from "./fixture.ts";

const proxies: Readonly<Record<NonNullable<Parameters["proxy"]>, StartProxy>> = {
  envoy: startEnvoy,
  "envoy-grpc-web": (port, urls) => startGrpcWebEnvoy(port, urls, { everyCall: true }),
  ...documentedProxies,
};

/** Starts a run's embedded brokers and proxy until the test file ends. A run without `brokers` uses real brokers. */
export async function useBrokers({ brokers, proxy, transport }: Parameters): Promise<Fixture> {
  const common: Pick<Fixture, "refusing" | "transport"> = {
    refusing: [`127.0.0.1:${await refusingPort()}`, `127.0.0.1:${await refusingPort()}`],
    transport: transport ?? "auto",
  };
  if (brokers === undefined && realBrokers) {
    return { ...common, ...realBrokers, brokerUrls: realBrokers.urls, broker: "real" };
  }

  const proxyPort = await freePort();
  const connectUrl = proxy && `http://127.0.0.1:${proxyPort}`;
  // Clusters emulate the known bugs of real brokers and single brokers do not, so the cases cover both.
  const embedded = await startBrokerProcess({ brokers, connectUrl, isFaulty: brokers !== 1 });
  const { urls: brokerUrls, adminUrl } = embedded;
  if (proxy) {
    const program = await proxies[proxy](proxyPort, brokerUrls).catch(async (error) => {
      await embedded[Symbol.asyncDispose]();
      throw error;
    });
    afterAll(program.end);
  }
  afterAll(embedded[Symbol.asyncDispose]);
  return { ...common, urls: connectUrl ? [connectUrl] : brokerUrls, brokerUrls, adminUrl, broker: "embedded" };
}
