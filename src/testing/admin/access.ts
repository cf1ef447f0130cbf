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

// biome-ignore format: a list of words
const permissions: readonly string[] = [
  "Lookup", "Produce", "Consume", "Replicate", "ReadPayload", "ManageNamespace", "ManageTopic", "ReadSchema", "ManageSchema", "ManageBroker", "ManageCluster",
];

function checkScope(scope: string): void {
  if (!["cluster", "namespace", "topic", "schema_subject"].includes(scope)) {
    const message = `invalid scope: ${scope} (expected cluster, namespace, topic, or schema_subject)`;
    throw new ConnectError(message, Code.InvalidArgument);
  }
}

export function registerSecurityAdmin(
  router: ConnectRouter,
  { intercept }: AdminServiceOptions,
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

  /** Throws if a deletion would remove every cluster-wide grant of ManageCluster. */
  function checkKeepsAdmin(label: string, isRemoved: (binding: BindingDefinition, role: string) => boolean): void {
    const grants = [...bindings.values()]
      .filter(({ scope }) => scope === "cluster")
      .flatMap((binding) => binding.roleNames.map((role) => ({ binding, role })))
      .filter(({ role }) => roles.get(role)?.permissions.includes("ManageCluster"));
    if (grants.length > 0 && grants.every(({ binding, role }) => isRemoved(binding, role))) {
      throw new ConnectError(`cannot delete ${label}: would remove the last cluster admin`, Code.FailedPrecondition);
    }
  }

  router.service(SecurityAdmin, {
    createRole: (request, context) =>
      intercept("CreateRole", context, () => {
        const role = requireField(request.role, "role");
        const unknown = role.permissions.find((name) => !permissions.includes(name));
        if (unknown !== undefined) {
          throw new ConnectError(`unknown permission: ${unknown}`, Code.InvalidArgument);
        }
        roles.set(role.name, role);
        return success;
      }),
    listRoles: (_, context) => intercept("ListRoles", context, () => ({ roles: [...roles.values()] })),
    deleteRole: ({ name }, context) =>
      intercept("DeleteRole", context, () => {
        if (roles.get(name)?.system) {
          throw new ConnectError(`cannot delete system role '${name}'`, Code.FailedPrecondition);
        }
        checkKeepsAdmin(`role '${name}'`, (_, role) => role === name);
        return remove(roles, name, `role '${name}'`);
      }),
    createBinding: (request, context) =>
      intercept("CreateBinding", context, () => {
        const binding = requireField(request.binding, "binding");
        checkScope(binding.scope);
        bindings.set(keyOf(binding.scope, binding.resourceName, binding.id), binding);
        return success;
      }),
    listAllBindings: (_, context) =>
      intercept("ListAllBindings", context, () => ({ bindings: [...bindings.values()] })),
    deleteBinding: ({ scope, resourceName, bindingId }, context) =>
      intercept("DeleteBinding", context, () => {
        checkScope(scope);
        const key = keyOf(scope, resourceName, bindingId);
        checkKeepsAdmin(`binding '${bindingId}'`, (binding) => binding === bindings.get(key));
        return remove(bindings, key, `binding '${bindingId}'`);
      }),
  });
}
