import { loadOnce } from "../lib/load-once.ts";
import type { ReplyInbox } from "./reply-inbox.ts";
import type { request } from "./request.ts";

interface RequesterModule {
  readonly ReplyInbox: typeof ReplyInbox;
  readonly request: typeof request;
}

/** Loads the implementation of requesters on demand, like the consumer that receives their replies. */
export const loadRequester: () => Promise<RequesterModule> = /* @__PURE__ */ loadOnce(async () => {
  const [{ ReplyInbox }, { request }] = await Promise.all([import("./reply-inbox.ts"), import("./request.ts")]);
  return { ReplyInbox, request };
});
