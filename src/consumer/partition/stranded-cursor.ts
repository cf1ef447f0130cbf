import type { Owner } from "../../cluster/routing/ownership.ts";
import { DanubeError } from "../../errors.ts";
import { withDetails } from "../../lib/error-details.ts";
import type { SessionView } from "./interfaces.ts";

/**
 * A workaround for `cursor-is-stored-late`. After a failover, a cursor can be past the end of the new log, and its
 * subscription then skips the next messages. A subscription that the client has opened for itself fails instead, so
 * that its user replaces it. Never rejects.
 *
 * @param lastOffset The newest offset that the session has received from the old log.
 */
export async function failIfStranded(session: SessionView, owner: Owner, lastOffset: number): Promise<void> {
  const { closing, driver, options } = session;
  const mayBeStranded = await closing.withSignal(async (signal) => {
    if ((await session.resolveDispatch(signal, owner.target)) === "non-reliable") {
      return false;
    }
    const end = (await driver.fetchPosition(owner, signal).catch(() => undefined))?.end;
    // An empty log may have replaced one with expired messages, over which the cursor has advanced.
    return !end || lastOffset >= end;
  });
  if (mayBeStranded && !closing.isEnded) {
    const message = `the cursor of subscription ${options.subscription} may be past the end of ${options.topicName} after a failover`;
    const error = withDetails(new DanubeError("UNAVAILABLE", message, { retryable: false }), { isStranded: true });
    options.listener.onEvent?.({ type: "failed", error });
  }
}
