// Validators collect an error for each invalid member, and most of them cannot be told to stop. A message with a million
// wrong items would exhaust the heap, so a sample of a large value is validated first. If the sample is valid, so are
// almost all members, and the whole value yields few errors.

/** A smaller payload cannot hold enough members to matter. */
const minPayloadSize = 65_536;
/** The sample keeps this many members of each array or object. No tuple is longer, so none has its items shifted. */
const keptMembers = 256;
/** Of the further members, the sample keeps one in this many. */
const stride = 64;
/** A sample that omits fewer members would only repeat much of the work. */
const minOmitted = 10_000;
const maxDepth = 32;

type Container = Record<string, unknown>;

/** A copy of parsed JSON that lacks most members of its large arrays and objects. */
export interface Sample {
  readonly value: unknown;
  /**
   * Returns the path in the original value for a path in the sample. Returns `undefined` if the sample has changed that
   * member or has omitted it, because an error there may not apply to the original.
   */
  locate(path: readonly string[]): string[] | undefined;
}

/** An error in a sample, with its path in the original value. */
export interface LocatedError {
  readonly path: readonly string[];
}

/**
 * Returns the first errors of a large value that has many, and otherwise none.
 *
 * @param size The length of the value's JSON text.
 * @param validate Returns the errors of a sample that the whole value has too.
 */
export function findErrorsBySampling<E extends LocatedError>(
  json: unknown,
  size: number,
  validate: (sample: Sample) => E[],
): E[] {
  const errors = size >= minPayloadSize && countOmitted(json, 0) >= minOmitted ? validate(takeSample(json, [])) : [];
  // The first invalid member probably lies just before the first one that was sampled.
  const closerErrors = errors[0] ? validate(takeSample(json, errors[0].path)) : [];
  return closerErrors.length > 0 ? closerErrors : errors;
}

/** The sample also keeps the members that precede each step of the path `focus`. */
function takeSample(json: unknown, focus: readonly string[]): Sample {
  /** The copies that differ from their original. For an array, the value has the original index of each item. */
  const changed = new Map<unknown, string[] | undefined>();

  function copy(value: unknown, depth: number): unknown {
    if (!isContainer(value) || depth > maxDepth) {
      return value;
    }
    const { members, kept } = omitMembers(value, focus[depth]);
    let isChanged = kept !== undefined;
    for (const key of Object.keys(members)) {
      members[key] = copy(members[key], depth + 1);
      isChanged ||= changed.has(members[key]);
    }
    if (isChanged) {
      changed.set(members, Array.isArray(value) ? kept : undefined);
    }
    return members;
  }

  const value = copy(json, 0);
  return {
    value,
    locate(path) {
      const original: string[] = [];
      let member = value;
      for (const key of path) {
        if (changed.has(member) && !Object.hasOwn(member as Container, key)) {
          return undefined;
        }
        original.push(changed.get(member)?.[Number(key)] ?? key);
        member = isContainer(member) ? member[key] : undefined;
      }
      return changed.has(member) ? undefined : original;
    },
  };
}

/** Returns a shallow copy. If it lacks members, `kept` has the original keys of the others. */
function omitMembers(value: Container, focus: string | undefined): { members: Container; kept?: string[] } {
  if (Array.isArray(value)) {
    const kept = value.length > keptMembers ? selectIndexes(value.length, Number(focus)) : undefined;
    const members = (kept?.map((index) => value[index]) ?? [...value]) as unknown as Container;
    return kept ? { members, kept: kept.map(String) } : { members };
  }
  const keys = Object.keys(value);
  if (keys.length <= keptMembers) {
    return { members: { ...value } };
  }
  const kept = selectIndexes(keys.length, keys.indexOf(focus ?? "")).map((index) => keys[index] as string);
  return { members: Object.fromEntries(kept.map((key) => [key, value[key]])), kept };
}

/** Picks at random within each stride, so that no pattern of invalid members escapes the sample. */
function selectIndexes(count: number, focus: number): number[] {
  const indexes = Array.from({ length: keptMembers }, (_, i) => i);
  for (let start = keptMembers; start < count; start += stride) {
    const length = Math.min(stride, count - start);
    if (start <= focus && focus < start + keptMembers) {
      indexes.push(...Array.from({ length }, (_, i) => start + i));
    } else {
      indexes.push(start + Math.floor(Math.random() * length));
    }
  }
  return indexes;
}

/** Estimates how many members a sample would omit, from the first members of each container. */
function countOmitted(value: unknown, depth: number): number {
  if (!isContainer(value) || depth > maxDepth) {
    return 0;
  }
  const members: unknown[] = Array.isArray(value) ? value : Object.values(value);
  const visited = Math.min(members.length, keptMembers);
  let omitted = members.length - visited;
  for (let i = 0; i < visited && omitted < minOmitted; i++) {
    omitted += countOmitted(members[i], depth + 1);
  }
  return omitted;
}

function isContainer(value: unknown): value is Container {
  return typeof value === "object" && value !== null;
}
