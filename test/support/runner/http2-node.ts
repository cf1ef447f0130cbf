import { installRuntime } from "../../package/versions/install.ts";

/**
 * Returns the Node executable for runs with `transport: "node"`, which can crash the pinned Node on a busy machine. The
 * pin itself cannot move to this version, because npm has no macOS binaries for it.
 */
export function installHttp2Node(): Promise<string> {
  return installRuntime("node", "24.24.0");
}

/** The global setup of those runs, so that the download does not count towards a worker's start timeout. */
export async function setup(): Promise<void> {
  await installHttp2Node();
}
