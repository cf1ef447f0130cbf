/** Prefixes an error description with the path of the affected value. The root value has the path `""`. */
export function prefixWithPath(path: string, problem: string): string {
  return path === "" ? problem : `${path}: ${problem}`;
}

export function joinPath(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}
