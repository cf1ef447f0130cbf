/**
 * Loads a module that depends on an optional package. If the package is missing, throws an error whose message starts
 * with `purpose`, such as "Avro requires".
 */
export async function withPackage<T>(name: string, purpose: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== "ERR_MODULE_NOT_FOUND") {
      throw cause;
    }
    throw new Error(`${purpose} the package "${name}"; run npm install ${name}`, { cause });
  }
}
