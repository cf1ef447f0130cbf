import { context, metrics, propagation, trace } from "@opentelemetry/api";
import { vi } from "vitest";

// Runs before each test file of a shared worker. The file gets the real globals and its own copy of the sources, which
// have module state. Only the dependencies stay loaded.
vi.useRealTimers();
vi.unstubAllGlobals();
vi.unstubAllEnvs();
vi.resetModules();
for (const api of [context, metrics, propagation, trace]) {
  api.disable();
}
