import { createServer, connect as dial, type Server, type Socket } from "node:net";
import { startBroker } from "../../src/testing/start.ts";

/** Brokers that a program in another process can kill, restart and make unresponsive. */
export interface ControlledBrokers {
  /** The values of DANUBE_TEST_RELAY_URL, DANUBE_TEST_SILENT_URL and DANUBE_TEST_CONTROL. */
  readonly env: Record<string, string>;
  close(): Promise<void>;
}

/**
 * Starts a cluster behind relays that count connections, and a seed that accepts connections but never responds. The
 * control port accepts one-line commands: `connections` returns the number of open connections, `kill` and `restart`
 * stop and start the brokers, `silence` drops all traffic, and `speak` forwards it again.
 */
export async function controlledBrokers(): Promise<ControlledBrokers> {
  const cluster = await startBroker({ brokers: 2, failoverMs: 100, loadMs: 10 });
  const open = new Set<Socket>();
  let silent = false;

  async function listen(onSocket: (socket: Socket) => void): Promise<{ server: Server; url: string }> {
    const server = createServer(onSocket);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return { server, url: `http://127.0.0.1:${(server.address() as { port: number }).port}` };
  }

  function count(socket: Socket): void {
    open.add(socket);
    socket.on("error", () => {});
    socket.once("close", () => open.delete(socket));
  }

  const relays = cluster.urls.map((url) =>
    listen((socket) => {
      count(socket);
      const broker = dial({ host: "127.0.0.1", port: Number(new URL(url).port) });
      const pass = (to: Socket) => (chunk: Buffer) => void (silent || to.write(chunk));
      broker.on("data", pass(socket));
      socket.on("data", pass(broker));
      broker.on("error", () => {});
      broker.once("close", () => socket.destroy());
      socket.once("close", () => broker.destroy());
    }),
  );
  const silentSeed = listen((socket) => {
    count(socket);
    // The socket must be read for its close to be detected.
    socket.resume();
  });

  const all = [0, 1];
  const commands: Record<string, () => unknown> = {
    connections: () => open.size,
    kill: () => Promise.all(all.map((i) => cluster.kill(i))),
    restart: () => Promise.all(all.map((i) => cluster.restart(i))),
    silence: () => (silent = true),
    speak: () => (silent = false),
  };
  const control = listen((socket) => {
    socket.on("error", () => {});
    socket.on("data", async (line) => {
      const response = await commands[line.toString().trim()]?.();
      socket.end(`${String(response)}\n`);
    });
  });

  const servers = await Promise.all([...relays, silentSeed, control]);
  const urls = servers.map(({ url }) => url);
  return {
    env: {
      DANUBE_TEST_RELAY_URL: urls.slice(0, 2).join(","),
      DANUBE_TEST_SILENT_URL: urls[2] as string,
      DANUBE_TEST_CONTROL: urls[3] as string,
      // The URLs that the brokers advertise in lookups.
      DANUBE_TEST_ADVERTISED: cluster.urls.join(","),
    },
    async close() {
      for (const { server } of servers) {
        server.close();
      }
      for (const socket of open) {
        socket.destroy();
      }
      await cluster.close();
    },
  };
}
