// For editors and `npx vitest`: one project per suite. scripts/test.ts runs the other configurations too.
import type { ViteUserConfig } from "vitest/config";
import { configFor } from "./test/support/runner/config.ts";
import { defaultRuns } from "./test/support/runner/select.ts";

const config: ViteUserConfig = configFor(defaultRuns());

export default config;
