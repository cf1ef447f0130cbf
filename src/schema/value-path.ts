/** A fault, with its place in a value. `""` is the value itself. */
export function at(path: string, fault: string): string {
  return path === "" ? fault : `${path}: ${fault}`;
}

export function inside(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}
