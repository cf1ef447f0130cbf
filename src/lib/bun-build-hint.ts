import { runtimeVersion } from "./runtime-version.ts";

/** A suffix for errors of the browser entry point, which Bun users get by accident. Empty on other runtimes. */
export const bunBuildHint: string =
  runtimeVersion.Bun === undefined
    ? ""
    : ". Note that `bun build` selects the browser entry point unless you pass --target=bun";
