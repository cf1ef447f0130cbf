import type { ReliableDispatch } from "./dispatch.ts";

/** The default retention settings. `reliable()` without options returns them. */
export const defaultRetention: ReliableDispatch = /* @__PURE__ */ Object.freeze({
  type: "reliable",
  segmentSizeMb: 20,
  // Keep unread messages from expiring.
  retention: "until-acknowledged",
  retentionSeconds: 86_400,
});
