import process from "node:process";
import { faultyVersions } from "../testing/broker-faults.ts";
import { generations, hasAdminPort } from "../testing/generations.ts";
import { startBroker } from "../testing/start.ts";
import type { BrokerFault, BrokerOptions } from "../testing/types.ts";
import { type Command, command } from "./command.ts";
import { print } from "./output.ts";
import { checked, wholeNumber } from "./usage.ts";

export const broker: Command = command({
  name: "broker",
  about: `
Runs the embedded broker: Danube's protocol, in memory, for trying things out and for tests. Until Ctrl-C.

  danube broker                 # on port 6650, where the other commands look
  danube broker --brokers 3     # a cluster, on ports 6650 to 6652
  danube broker --web           # also gRPC-Web for browsers, on port 6680`,
  options: {
    port: {
      type: "string",
      value: "PORT",
      help: "of the first broker, the others take the following ones (default: 6650; 0: any)",
    },
    "admin-port": {
      type: "string",
      value: "PORT",
      help: "for administration, in the same way (default: 50051, or any if that is taken or --port is given; from 0.17: none)",
    },
    host: { type: "string", value: "ADDRESS", help: "to listen on (default: 127.0.0.1)" },
    "advertised-host": { type: "string", value: "NAME", help: "what clients are told (default: the same)" },
    brokers: { type: "string", value: "N", help: "how many (default: 1)" },
    mode: {
      type: "string",
      value: "MODE",
      help: "by the number of brokers, or one of these",
      choices: ["standalone", "cluster"],
    },
    generation: {
      type: "string",
      value: "VERSION",
      help: "the version to be like (default: 0.15)",
      choices: generations,
    },
    proxy: { type: "boolean", help: "with a proxy in front, as Danube's Envoy" },
    "connect-url": { type: "string", value: "URL", help: "the proxy that clients are to go through, of your own" },
    web: { type: "boolean", help: "also serve gRPC-Web, for browsers and edge runtimes" },
    "web-port": {
      type: "string",
      value: "PORT",
      help: "port for gRPC-Web; implies --web (default: 6680, or any free port if --port is given)",
    },
    "web-origin": {
      type: "string",
      value: "ORIGIN",
      multiple: true,
      help: "allow pages of this origin; implies --web (default: localhost and loopback addresses)",
    },
    "enforce-exclusive": {
      type: "boolean",
      help: "refuse a second producer beside an exclusive one, as no broker up to 0.15.1 does",
    },
    "failover-ms": {
      type: "string",
      value: "MS",
      help: "until the topics of a dead broker go to others (default: 1000)",
    },
    faults: {
      type: "string",
      value: "NAMES",
      help: `have these faults of real brokers, too, separated by commas, or all of ${faultyVersions.join(", ")}`,
    },
    json: { type: "boolean", help: "print one line of JSON when it runs" },
  },
  async run(values) {
    const webPort = wholeNumber("web-port", values["web-port"], 0, 65_535);
    const origins = values["web-origin"];
    const hasWeb = values.web || webPort !== undefined || origins !== undefined;
    const options: BrokerOptions = {
      port: wholeNumber("port", values.port, 0, 65_535) ?? 6650,
      adminPort: wholeNumber("admin-port", values["admin-port"], 0, 65_535),
      host: values.host,
      advertisedHost: values["advertised-host"],
      brokers: wholeNumber("brokers", values.brokers, 1, 100),
      mode: values.mode,
      generation: values.generation,
      proxy: values.proxy,
      connectUrl: values["connect-url"],
      web: hasWeb && { port: webPort ?? (values.port === undefined ? 6680 : 0), origins },
      enforceExclusive: values["enforce-exclusive"],
      failoverMs: wholeNumber("failover-ms", values["failover-ms"], 0),
      faults:
        faultyVersions.find((version) => version === values.faults) ??
        (values.faults?.split(",") as BrokerFault[] | undefined),
    };
    const isUsual = values.port === undefined && values["admin-port"] === undefined && hasAdminPort(values.generation);
    const embedded = await checked(() =>
      // Where the commands look for it, unless another program listens there.
      isUsual ? startBroker({ ...options, adminPort: 50_051 }).catch(() => startBroker(options)) : startBroker(options),
    );
    const { urls, adminUrl, webUrl } = embedded;
    const lines = [
      `embedded broker at ${urls.join(", ")}; Ctrl-C ends it`,
      `administration at ${adminUrl}`,
      ...(webUrl ? [`gRPC-Web at ${webUrl}`] : []),
    ];
    print(values.json ? JSON.stringify({ urls, adminUrl, webUrl }) : lines.join("\n"));
    await new Promise<void>((resolve) => {
      process.once("SIGINT", () => resolve());
      process.once("SIGTERM", () => resolve());
    });
    await embedded.close();
    return 0;
  },
});
