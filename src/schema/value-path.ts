/** Prefixes an error description with the path of the affected value. The root value has the path `""`. */
export function at(path: string, fault: string): string {
  return path === "" ? fault : `${path}: ${fault}`;
}

export function inside(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}
