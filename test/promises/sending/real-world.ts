import { setTimeout as sleep } from "node:timers/promises";
import * as client from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { connectProxy } from "../../support/connect-proxy.ts";
import { startRelay } from "../../support/relay.ts";
import type { App, Options, RunInWorld } from "./world.ts";

export const modules: App["modules"] = { ...client, importNest: () => import("../../../packages/nestjs/src/index.ts") };

/** Clients of one process share state by topic, such as canceled tasks, so each world has its own names. */
let worlds = 0;

/**
 * Replaces the short timeouts of a row, which the simulation checks exactly. They also apply to the setup of a cell,
 * which can take over ten seconds on a busy machine.
 */
const timeoutMs = 30_000;

/** A world with real sockets and timers. A relay causes the outages, because `suspend` does not affect gRPC-Web. */
export function real(transportOptions: Options, viaProxy = false): RunInWorld {
  return async (extraOptions, script) => {
    const id = ++worlds;
    const broker = await startBroker({ web: transportOptions.transport === "fetch" });
    const relay = await startRelay(broker.webUrl ?? (broker.urls[0] as string));
    const proxy = viaProxy ? await connectProxy(() => Number(new URL(relay.url).port)) : undefined;
    const events: client.DanubeEvent[] = [];
    const options: client.ConnectOptions = {
      ...transportOptions,
      ...extraOptions,
      ...(extraOptions.sendTimeoutMs && { sendTimeoutMs: timeoutMs }),
      ...(extraOptions.createTimeoutMs && { createTimeoutMs: timeoutMs }),
      ...(proxy && { proxy: `http://127.0.0.1:${proxy.port}` }),
      brokers: relay.url,
      mapBrokerUrl: () => relay.url,
      onEvent: (event) => void events.push(event),
    };
    const danube = client.connect(options);
    const peer = client.connect({ brokers: broker.urls, onEvent() {} });
    try {
      await script({
        modules,
        options,
        events,
        broker,
        danube,
        topic: `/default/results-${id}`,
        jobs: `/default/jobs-${id}`,
        publish: broker.publish,
        connectPeer: () => peer,
        async start(outage) {
          await (outage === "killed" ? relay.refuse(true) : relay.freeze(true));
          // Several turns of the event loop, so that the client reads the close even on a busy machine.
          for (let turn = 0; turn < 5; turn++) {
            await sleep(20);
          }
        },
        sleep,
        now: () => performance.now(),
        // With `timeoutMs`, less than the default timeouts, which a call would fall back on.
        toleranceMs: 10_000,
      });
    } finally {
      await Promise.all([danube, peer].map(({ close }) => close({ timeoutMs: 0 })));
      proxy?.close();
      await Promise.all([relay.close(), broker.close()]);
    }
  };
}
