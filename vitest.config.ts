// For editors and `npx vitest`. The npm scripts select from the same projects with scripts/test.ts.
import type { ViteUserConfig } from "vitest/config";
import { configFor } from "./test/support/runner/config.ts";
import { selectRuns } from "./test/support/runner/select.ts";

const config: ViteUserConfig = configFor(selectRuns("quick"));

export default config;
