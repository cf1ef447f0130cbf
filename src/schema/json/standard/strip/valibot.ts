// Derives what a Valibot schema strips from its properties.

import { type StandardSchema, toJsonSchema } from "../standard-schema.ts";
import type { Container } from "../values.ts";
import { fallbackStripper, pipeStripper, probingStripper } from "./probe.ts";
import { membersReadBy } from "./reads.ts";
import {
  arrayStripper,
  deferred,
  type Guard,
  inSequence,
  intersectionStripper,
  membersGuard,
  merge,
  objectStripper,
  type Stripper,
  strip,
  unionStripper,
} from "./strippers.ts";

interface Dataset {
  readonly value: unknown;
  readonly issues?: unknown;
}

/** A schema or an action. Each type has only some of these properties. */
interface ValibotNode extends StandardSchema {
  readonly kind: string;
  readonly type: string;
  readonly entries: Readonly<Record<string, ValibotNode>>;
  readonly items: readonly ValibotNode[];
  readonly options: readonly ValibotNode[];
  readonly getter: (input: unknown) => ValibotNode;
  readonly pipe?: readonly ValibotNode[];
  readonly item?: ValibotNode;
  readonly value?: ValibotNode;
  readonly rest?: ValibotNode;
  readonly wrapped?: ValibotNode;
  readonly literal?: unknown;
  readonly fallback?: unknown;
  readonly "~run"?: (dataset: Dataset, config: object) => Dataset;
}

export function valibotStripper(schema: StandardSchema): Stripper {
  if ("kind" in schema) {
    return stripperOf(schema as ValibotNode);
  }
  // `toStandardJsonSchema` hides the schema. The converter visits the root last, but only the start of a pipe.
  let root: ValibotNode | undefined;
  const overrideSchema = ({ valibotSchema }: { valibotSchema: ValibotNode }): void => {
    root = valibotSchema;
  };
  toJsonSchema(schema, { errorMode: "ignore", overrideSchema });
  const isOpen = /^(unknown|any|custom|record|loose_object|object_with_rest)$/.test(root?.type ?? "unknown");
  return inSequence(stripperOf(root), isOpen ? probingStripper(schema, undefined) : undefined);
}

function stripperOf(node: ValibotNode | undefined): Stripper {
  if (node?.kind !== "schema") {
    return undefined;
  }
  const { pipe, fallback } = node;
  const stripper = pipe
    ? pipeStripper(pipe.map(stripperOf), (end) => asSchema(pipe.slice(0, end)))
    : stripperByType(node);
  return stripper && typeof fallback === "function" && fallback.length > 0
    ? fallbackStripper(node, withoutFallback(node), stripper)
    : stripper;
}

/** Valibot does not expose the schema that a fallback wraps. */
function withoutFallback(node: ValibotNode): StandardSchema {
  function fallback(): never {
    throw new Error("the value is invalid");
  }
  return asSchema([{ ...node, fallback }]);
}

function stripperByType(node: ValibotNode): Stripper {
  switch (node.type) {
    case "object":
    case "loose_object":
    case "strict_object":
    case "object_with_rest":
      return deferred(() =>
        objectStripper(
          Object.entries(node.entries).map(([key, member]) => [key, stripperOf(member)]),
          node.type === "object" ? "strip" : stripperOf(node.rest),
        ),
      );
    case "record":
      return objectStripper([], stripperOf(node.value));
    case "array":
      return arrayStripper([], stripperOf(node.item));
    case "tuple":
    case "loose_tuple":
    case "strict_tuple":
    case "tuple_with_rest":
      return arrayStripper(node.items.map(stripperOf), node.type === "tuple" ? "strip" : stripperOf(node.rest));
    case "union":
    case "variant":
      return unionStripper(
        node.options.map((schema) => ({ schema, stripper: stripperOf(schema), mayAccept: guardOf(schema) })),
      );
    case "intersect":
      return intersectionStripper(node.options.map(stripperOf));
    case "lazy":
      return (value, check) => {
        const kept = strip(stripperOf(node.getter(value)), value, check);
        // The getter may choose a schema by its input, and must choose the same one for consumers.
        return kept === value ? kept : (merge(value, kept, membersReadBy(node.getter, value)) as Container);
      };
    default:
      return stripperOf(node.wrapped);
  }
}

function guardOf(node: ValibotNode): Guard {
  if ("fallback" in node) {
    return undefined;
  }
  if (/^(string|number|boolean|null|undefined|enum|picklist|literal)$/.test(node.type)) {
    return () => false;
  }
  if (/array|tuple/.test(node.type)) {
    return Array.isArray;
  }
  return (
    node.entries &&
    membersGuard(() =>
      Object.entries(node.entries)
        .filter(([, member]) => !/^(optional|exact_optional|nullish)$/.test(member.type) && !("fallback" in member))
        .map(([key, { type, literal }]) => [key, type === "literal" ? [literal] : undefined]),
    )
  );
}

function asSchema(steps: readonly ValibotNode[]): StandardSchema {
  const run = (dataset: Dataset, step: ValibotNode) =>
    dataset.issues ? dataset : (step["~run"]?.(dataset, {}) ?? dataset);
  return { "~standard": { validate: (value) => steps.reduce(run, { value }) } };
}
