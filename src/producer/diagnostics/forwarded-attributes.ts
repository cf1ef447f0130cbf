import type { EventLog } from "../../events.ts";
import { RecentSet } from "../../lib/bounded-collections.ts";
import { attribute } from "../../wire/attributes.ts";
import { filterAttributesFor } from "../../wire/control-attributes.ts";
import type { SendOptions } from "../options.ts";

// Applications copy and merge attribute objects, so forwarded attributes are recognized by value rather than by object
// identity. All clients in the process share the recorded values.

type Attributes = Readonly<Record<string, string>>;

const maxTrackedValues = 2_000;
const receivedValues = /* @__PURE__ */ new RecentSet<string>(maxTrackedValues);
/** Values that the application set itself. They never trigger the warning, even if a received message has them too. */
const explicitValues = /* @__PURE__ */ new RecentSet<string>(maxTrackedValues);

/** Returns the attribute values that could make a message expire, be canceled, or be treated as a request. */
function controlValuesOf(attributes: Attributes): string[] | undefined {
  const { [attribute.deadline]: deadline, [attribute.root]: task, [attribute.replyTo]: replyTo } = attributes;
  if (deadline === undefined && task === undefined && replyTo === undefined) {
    return undefined;
  }
  const request = replyTo && (attributes[attribute.correlation] ?? replyTo);
  return [deadline && `deadline ${deadline}`, task && `task ${task}`, request && `reply ${request}`].filter(
    (value) => value,
  ) as string[];
}

export function recordReceived(attributes: Attributes): void {
  for (const value of controlValuesOf(attributes) ?? []) {
    receivedValues.add(value);
  }
}

/**
 * Applies the `controlAttributes` option to the message attributes. If the option is not set, emits a warning when a
 * control attribute was copied from a received message.
 */
export function resolveAttributes(options: SendOptions, events: EventLog): Attributes | undefined {
  const { attributes, controlAttributes } = options;
  if (attributes === undefined || controlAttributes === "keep") {
    return attributes;
  }
  if (controlAttributes === "drop") {
    return filterAttributesFor("drop", attributes);
  }
  for (const value of controlValuesOf(attributes) ?? []) {
    if (!receivedValues.has(value) || explicitValues.has(value)) {
      explicitValues.add(value);
    } else if (!isReplaced(value, options)) {
      const problem =
        "a sent message has the deadline, reply address or task of a received message, so it may expire or be dropped together with that message";
      events.warn(
        "ATTRIBUTES_FORWARDED",
        `${problem}; set "controlAttributes" to "drop" to remove these attributes, or to "keep" to forward them`,
      );
    }
  }
  return attributes;
}

function isReplaced(value: string, { ttlMs, task, parent }: SendOptions): boolean {
  return value.startsWith("deadline")
    ? ttlMs !== undefined
    : value.startsWith("task") && (task ?? parent) !== undefined;
}
