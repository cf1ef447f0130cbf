import type { Admin } from "../../admin/admin.ts";
import { ownerInvokerOf } from "../../admin/owner-invoker.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { createCursorCalls } from "../../provisioning/cursors/cursor-calls.ts";
import type { CursorAccess } from "./interfaces.ts";

/** Uses the `admin` option if it is set, and otherwise calls the owner of `topic` over the messaging connection. */
export function createCursorAccess(
  cluster: Cluster,
  topic: string,
  admin: Admin | undefined,
  missingAt: CursorAccess["missingAt"],
): CursorAccess {
  return {
    calls: (signal) => createCursorCalls(cluster, topic, ownerInvokerOf(admin, topic), signal),
    maxTenureMs: cluster.maxTenureMs,
    missingAt,
  };
}
