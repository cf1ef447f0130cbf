import type { ClientContext } from "../../context.ts";
import { DanubeError } from "../../errors.ts";
import { onAbort } from "../../lib/abort.ts";
import { withArgumentChecks } from "../../lib/arguments.ts";
import type { Requesters } from "../../requester/create-requester.ts";
import type { Requester, RequesterOptions } from "../../requester/types.ts";
import { requesterSignatures } from "../../requester/types.ts";
import { startLeakCheck, watchRequester } from "./requester-leaks.ts";

/** Restricts requesters to the request that creates them, because their reply subscription ends with that request. */
export function bindToRequest(
  requesters: Requesters,
  { cluster, closing }: ClientContext,
  captureRequest: () => () => boolean,
): Requesters {
  async function create<T, R>(options: RequesterOptions<T, R>): Promise<Requester<T, R>> {
    const finishLeakCheck = startLeakCheck(cluster.events);
    const requester = await requesters.create(options);
    finishLeakCheck();
    const { topic, replySubscription } = options;
    const isSameRequest = captureRequest();
    // A named reply subscription is reused, so it does not accumulate on the broker.
    const unwatch = replySubscription === undefined ? watchRequester(topic) : undefined;
    const stopListening = unwatch && onAbort(closing, unwatch);

    const request: Requester<T, R>["request"] = (payload, requestOptions) => {
      if (isSameRequest()) {
        return requester.request(payload, requestOptions);
      }
      const message = `the requester of ${topic} belongs to another Worker request; keep it in a Durable Object`;
      return Promise.reject(new DanubeError("CLOSED", message, { outcome: "not-sent" }));
    };

    async function close(): Promise<void> {
      // The connections of another request are not accessible from here.
      if (isSameRequest()) {
        unwatch?.();
        stopListening?.();
        await requester.close();
      }
    }

    return withArgumentChecks<Requester<T, R>>({ request, close, [Symbol.asyncDispose]: close }, requesterSignatures);
  }

  return { ...requesters, create };
}
