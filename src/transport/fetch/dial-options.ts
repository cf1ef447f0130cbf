import { bunBuildHint } from "../../lib/bun-build-hint.ts";

/** Why the `"fetch"` transport rejects the `tls` and `proxy` options. */
export const noDialOptions: string = `fetch uses the TLS and proxy settings of the runtime${bunBuildHint}`;
