import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import {
  type BindingDefinition,
  type RoleDefinition,
  SecurityAdmin,
} from "../../../gen/danube_admin/danube_admin_pb.ts";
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
  { around }: AdminServiceOptions,
  { roles, bindings }: AccessRecords,
): void {
  const success = { success: true };
  const keyOf = (scope: string, resource: string, id: string) => JSON.stringify([scope, resource, id]);

  function present<T>(value: T | undefined, what: string): T {
    if (value === undefined) {
      throw new ConnectError(`${what} is required`, Code.InvalidArgument);
    }
    return value;
  }

  function remove(from: Map<string, unknown>, key: string, what: string): typeof success {
    if (!from.delete(key)) {
      throw new ConnectError(`${what} not found`, Code.NotFound);
    }
    return success;
  }

  router.service(SecurityAdmin, {
    createRole: (request, context) =>
      around("CreateRole", context, () => {
        const role = present(request.role, "role");
        roles.set(role.name, role);
        return success;
      }),
    listRoles: (_, context) => around("ListRoles", context, () => ({ roles: [...roles.values()] })),
    deleteRole: ({ name }, context) => around("DeleteRole", context, () => remove(roles, name, `role '${name}'`)),
    createBinding: (request, context) =>
      around("CreateBinding", context, () => {
        const binding = present(request.binding, "binding");
        bindings.set(keyOf(binding.scope, binding.resourceName, binding.id), binding);
        return success;
      }),
    listAllBindings: (_, context) =>
      around("ListAllBindings", context, () => {
        const all = [...bindings.values()];
        // Real brokers list cluster-scoped bindings twice.
        return { bindings: [...all.filter(({ scope }) => scope === "cluster"), ...all] };
      }),
    deleteBinding: ({ scope, resourceName, bindingId }, context) =>
      around("DeleteBinding", context, () =>
        remove(bindings, keyOf(scope, resourceName, bindingId), `binding '${bindingId}'`),
      ),
  });
}
