// Observes which members a function reads, for a function that selects a schema by its input.

import { type Container, isContainer } from "../values.ts";

/** Returns the members of `input` that `read` accesses or tests for. Listing an object's keys counts for all of them. */
export function membersReadBy(read: (input: unknown) => unknown, input: Container): Container {
  const keysRead = new Map<unknown, Set<string | symbol>>();

  function observe(value: unknown): unknown {
    if (!isContainer(value)) {
      return value;
    }
    const keys = keysRead.get(value) ?? new Set();
    keysRead.set(value, keys);
    // A proxy cannot replace the members of a frozen object.
    const copy: object = Array.isArray(value) ? [...value] : { ...value };
    return new Proxy(copy, {
      get: (target, key) => keys.add(key) && observe(Reflect.get(target, key)),
      has: (target, key) => keys.add(key) && Reflect.has(target, key),
      getOwnPropertyDescriptor: (target, key) => keys.add(key) && Reflect.getOwnPropertyDescriptor(target, key),
    });
  }

  function pickRead(value: unknown): unknown {
    if (!isContainer(value)) {
      return value;
    }
    const keys = keysRead.get(value);
    if (Array.isArray(value)) {
      return keys?.size ? value.map(pickRead) : [];
    }
    const members = Object.entries(value).filter(([key]) => keys?.has(key));
    return Object.fromEntries(members.map(([key, member]) => [key, pickRead(member)]));
  }

  read(observe(input));
  return pickRead(input) as Container;
}
