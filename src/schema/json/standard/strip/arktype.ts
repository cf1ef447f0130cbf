// Derives what an ArkType schema deletes from the nodes of its `internal` property.

import type { StandardSchema } from "../standard-schema.ts";
import { pipeStripper } from "./probe.ts";
import { arrayStripper, deferred, objectStripper, type Stripper, unionStripper } from "./strippers.ts";

/** Each kind has only some of these properties. */
export interface ArkNode extends StandardSchema {
  readonly kind: string;
  /** The scope. */
  readonly $: { readonly intrinsic: { readonly unknown: ArkNode } };
  readonly branches: readonly ArkNode[];
  readonly resolution: ArkNode;
  readonly inner: { readonly in?: ArkNode; readonly morphs: readonly ArkNode[]; readonly structure?: Structure };
  pipe(...morphs: readonly ArkNode[]): ArkNode;
}

interface Structure {
  readonly undeclared?: string;
  readonly props: readonly { readonly key: string; readonly value: ArkNode }[];
  readonly index?: readonly { readonly signature: { allows(key: string): boolean }; readonly value: ArkNode }[];
  readonly sequence?: {
    readonly prefix?: readonly ArkNode[];
    readonly defaultables?: readonly (readonly [ArkNode, unknown])[];
    readonly optionals?: readonly ArkNode[];
    readonly variadic?: ArkNode;
    readonly postfix?: readonly ArkNode[];
  };
}

export function arkStripper(node: ArkNode | undefined): Stripper {
  switch (node?.kind) {
    case "intersection":
      return node.inner.structure && structureStripper(node.inner.structure);
    case "union":
      return unionStripper(node.branches.map((schema) => ({ schema, stripper: arkStripper(schema) })));
    case "alias":
      return deferred(() => arkStripper(node.resolution));
    case "morph": {
      // ArkType 3 lists the input's schema among the morphs.
      const steps = node.inner.in ? [node.inner.in, ...node.inner.morphs] : node.inner.morphs;
      const unknown = node.$.intrinsic.unknown;
      return pipeStripper(steps.map(arkStripper), (end) => unknown.pipe(...steps.slice(0, end)));
    }
    default:
      return undefined;
  }
}

function structureStripper({ undeclared, props, index, sequence }: Structure): Stripper {
  if (sequence) {
    const { prefix = [], defaultables = [], optionals = [] } = sequence;
    const head = [...prefix, ...defaultables.map(([node]) => node), ...optionals].map(arkStripper);
    return arrayStripper(head, arkStripper(sequence.variadic), sequence.postfix?.map(arkStripper));
  }
  const rest = undeclared === "delete" ? "strip" : undefined;
  const declared = props.map(({ key, value }): [string, Stripper] => [key, arkStripper(value)]);
  const patterns = (index ?? []).map(({ signature, value }) => ({ signature, stripper: arkStripper(value) }));
  if (patterns.length === 0 || (!rest && patterns.every(({ stripper }) => !stripper))) {
    return objectStripper(declared, rest);
  }
  return (value, check) => {
    const indexed = Object.keys(value).flatMap((key) =>
      patterns
        .filter(({ signature }) => signature.allows(key))
        .map(({ stripper }): [string, Stripper] => [key, stripper]),
    );
    return objectStripper([...indexed, ...declared], rest)?.(value, check) ?? value;
  };
}
