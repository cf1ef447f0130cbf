import type { EventLog } from "../../events.ts";
import type { Retention } from "../../protocol/dialect.ts";

/** The default retention settings, which are sent to Danube 0.4 brokers. `reliable()` without options returns them. */
export const defaultRetention: Retention & { readonly type: "reliable" } = /* @__PURE__ */ Object.freeze({
  type: "reliable",
  segmentSizeMb: 20,
  // Keep unread messages from expiring.
  retention: "until-acknowledged",
  retentionSeconds: 86_400,
});

/** Warns that Danube 0.5 or later ignores the options of `reliable()`. */
export function warnIfRetentionIgnored(retention: Retention | undefined, events: EventLog): void {
  if (retention && retention !== defaultRetention) {
    const message =
      "Danube 0.5 or later ignores the options of reliable(); configure storage.local_retention on the broker (wal_cloud.wal.retention in 0.8 and earlier)";
    events.warn("RETENTION_IGNORED", message);
  }
}
