import { RecentSet, setBounded } from "../lib/bounded-collections.ts";
import { attribute } from "../wire/attributes.ts";
import { type ControlKind, filterAttributesFor, withoutKinds } from "../wire/control-attributes.ts";
import type { SendOptions } from "./options.ts";

// Applications copy and merge attribute objects, so forwarded attributes are recognized by value rather than by object
// identity. All clients in the process share the recorded values.

type Attributes = Readonly<Record<string, string>>;

/** A value that could make a message expire, be canceled, or be treated as a request. */
interface ControlValue {
  readonly value: string;
  /** The attributes to drop if the value was received. */
  readonly kinds: readonly ControlKind[];
}

const maxRecentValues = 2_000;
/** A limit is needed because a Worker's request can end without settling its messages. */
const maxUnsettledValues = 50_000;
/** Number of unsettled messages that have each value. These outlast any number of messages that overtake them. */
const unsettledValues = /* @__PURE__ */ new Map<string, number>();
const valuesByMessage = /* @__PURE__ */ new WeakMap<object, ControlValue[]>();
const settledValues = /* @__PURE__ */ new RecentSet<string>(maxRecentValues);
/** Values that the application set itself. They are kept, even if a received message has them too. */
const explicitValues = /* @__PURE__ */ new RecentSet<string>(maxRecentValues);

function controlValuesOf(attributes: Attributes): ControlValue[] {
  const { [attribute.deadline]: deadline, [attribute.root]: task, [attribute.replyTo]: replyTo } = attributes;
  const values: ControlValue[] = [];
  if (deadline) {
    values.push({ value: `deadline ${deadline}`, kinds: ["deadline"] });
  }
  if (task) {
    values.push({ value: `task ${task}`, kinds: ["task"] });
  }
  // A correlation ID without a reply address is kept, because it is how an application builds a reply.
  if (replyTo) {
    const value = `reply ${replyTo} ${attributes[attribute.correlation]}`;
    values.push({ value, kinds: ["replyAddress", "correlation"] });
  }
  return values;
}

export function recordReceived(message: { readonly attributes: Attributes }): void {
  const values = controlValuesOf(message.attributes);
  if (values.length > 0) {
    valuesByMessage.set(message, values);
  }
  for (const { value } of values) {
    setBounded(unsettledValues, value, (unsettledValues.get(value) ?? 0) + 1, maxUnsettledValues);
  }
}

/** Called when a subscription no longer holds a message that it passed to `recordReceived`. Idempotent. */
export function recordSettled(message: object): void {
  for (const { value } of valuesByMessage.get(message) ?? []) {
    settledValues.add(value);
    const others = (unsettledValues.get(value) ?? 1) - 1;
    if (others > 0) {
      unsettledValues.set(value, others);
    } else {
      unsettledValues.delete(value);
    }
  }
  valuesByMessage.delete(message);
}

/** Applies the `controlAttributes` option. Without it, drops the control attributes of received messages. */
export function resolveAttributes({ attributes, controlAttributes }: SendOptions): Attributes | undefined {
  if (attributes === undefined || controlAttributes === "keep") {
    return attributes;
  }
  if (controlAttributes === "drop") {
    return filterAttributesFor("drop", attributes);
  }
  const forwarded: ControlKind[] = [];
  for (const { value, kinds } of controlValuesOf(attributes)) {
    if ((unsettledValues.has(value) || settledValues.has(value)) && !explicitValues.has(value)) {
      forwarded.push(...kinds);
    } else {
      explicitValues.add(value);
    }
  }
  return forwarded.length === 0 ? attributes : withoutKinds(forwarded, attributes);
}
