import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import {
  type BindingDefinition,
  type RoleDefinition,
  SecurityAdmin,
} from "../../../gen/danube_admin/danube_admin_pb.ts";
import { isWithin } from "../versions/features.ts";
import type { AdminServiceOptions } from "./cluster.ts";

/**
 * The roles and bindings of a cluster. They are stored but not enforced: an authenticated client has every permission.
 */
export interface AccessRecords {
  readonly roles: Map<string, RoleDefinition>;
  readonly bindings: Map<string, BindingDefinition>;
}

export function registerSecurityAdmin(
  router: ConnectRouter,
  { clusterContext, intercept }: AdminServiceOptions,
  { roles, bindings }: AccessRecords,
): void {
  const success = { success: true };
  const keyOf = (scope: string, resource: string, id: string) => JSON.stringify([scope, resource, id]);

  function requireField<T>(value: T | undefined, label: string): T {
    if (value === undefined) {
      throw new ConnectError(`${label} is required`, Code.InvalidArgument);
    }
    return value;
  }

  function remove(records: Map<string, unknown>, key: string, label: string): typeof success {
    if (!records.delete(key)) {
      throw new ConnectError(`${label} not found`, Code.NotFound);
    }
    return success;
  }

  router.service(SecurityAdmin, {
    createRole: (request, context) =>
      intercept("CreateRole", context, () => {
        const role = requireField(request.role, "role");
        if (role.permissions.includes("ReadPayload") && isWithin(clusterContext.version, { to: "0.16" })) {
          throw new ConnectError("unknown permission: ReadPayload", Code.InvalidArgument);
        }
        roles.set(role.name, role);
        return success;
      }),
    listRoles: (_, context) => intercept("ListRoles", context, () => ({ roles: [...roles.values()] })),
    deleteRole: ({ name }, context) => intercept("DeleteRole", context, () => remove(roles, name, `role '${name}'`)),
    createBinding: (request, context) =>
      intercept("CreateBinding", context, () => {
        const binding = requireField(request.binding, "binding");
        bindings.set(keyOf(binding.scope, binding.resourceName, binding.id), binding);
        return success;
      }),
    listAllBindings: (_, context) =>
      intercept("ListAllBindings", context, () => {
        const allBindings = [...bindings.values()];
        // Real brokers list cluster-scoped bindings twice.
        return { bindings: [...allBindings.filter(({ scope }) => scope === "cluster"), ...allBindings] };
      }),
    deleteBinding: ({ scope, resourceName, bindingId }, context) =>
      intercept("DeleteBinding", context, () =>
        remove(bindings, keyOf(scope, resourceName, bindingId), `binding '${bindingId}'`),
      ),
  });
}
