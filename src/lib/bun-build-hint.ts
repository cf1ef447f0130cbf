import { runtimeVersion } from "./runtime-version.ts";

/** An error message suffix for Bun users who bundled the browser entry point by accident. Empty on other runtimes. */
export const bunBuildHint: string =
  runtimeVersion.Bun === undefined
    ? ""
    : ". Note that `bun build` selects the browser entry point unless you pass --target=bun";
