let workers: { waitUntil?(work: Promise<unknown>): void } | undefined;

// A named import would stop the Worker at startup if workerd lacks the export. The comments and the concatenation hide
// the module from bundlers that are configured with only `cloudflare:sockets` as external.
import(/* @vite-ignore */ /* webpackIgnore: true */ "cloudflare:" + "workers")
  .then((module) => {
    workers = module;
  })
  .catch(() => {});

/** Keeps the current request running until `work` settles, if workerd supports that. Never throws. */
export function waitUntil(work: Promise<unknown>): void {
  // workerd would log a rejection as an uncaught error.
  const settled = work.catch(() => {});
  try {
    workers?.waitUntil?.(settled);
  } catch {
    // There is no current request.
  }
}
