import type { ConnectOptions, DanubeEvent } from "../../../src/entries/main.ts";
import type { ClientOptions } from "../../simulation/harness/process.ts";
import type { ClientModules } from "../../simulation/harness/programs.ts";
import { type Simulation, simulate } from "../../simulation/harness/simulation.ts";
import type { RunInWorld, World } from "./world.ts";

type OptionsOf = (modules: ClientModules) => ClientOptions;

/** A world on the virtual clock. In a Worker, the whole script is one request. */
export function simulated(kind: "process" | "Worker", optionsOf?: OptionsOf): RunInWorld {
  async function run(sim: Simulation, ...[extraOptions, script]: Parameters<RunInWorld>): Promise<void> {
    const broker = await sim.startCluster();
    const host = kind === "Worker" ? sim.startWorker() : sim.spawn();
    const events: DanubeEvent[] = host.events;
    const options = { ...optionsOf?.(host.modules), ...extraOptions, brokers: broker.urls } as ConnectOptions;
    const world: World = {
      modules: host.modules,
      options: { ...options, onEvent: (event) => void events.push(event) },
      events,
      broker,
      danube: host.connect(options),
      topic: "/default/results",
      jobs: "/default/jobs",
      publish: broker.publish,
      connectPeer: () => sim.spawn().connect(),
      async start(outage) {
        await (outage === "killed" ? broker.kill(0) : broker.suspend(0));
        await sim.sleep(10);
      },
      sleep: (ms) => sim.sleep(ms),
      now: () => sim.now(),
      toleranceMs: 100,
      ...("handles" in host && { referencedHandles: () => host.handles().referenced }),
    };
    await ("request" in host ? host.request(() => script(world)) : script(world));
  }

  return (options, script) => simulate((sim) => run(sim, options, script), { limitMs: 300_000 });
}
