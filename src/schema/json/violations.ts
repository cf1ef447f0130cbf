/** Explaining a rejection is optional. For a longer JSON text, the result of the first validation has to do. */
export const maxExplainedSize = 16_384;

/** Maximum number of reported errors. One invalid property can cause dozens. */
const maxViolations = 3;
/** A key or a library's message can be as long as the payload. */
const maxLength = 500;

/** Describes the first errors. `describe` returns the location and the message of one. */
export function describeViolations<T>(errors: readonly T[], describe: (error: T) => [string, string]): string {
  const shorten = (text: string) => (text.length > maxLength ? `${text.slice(0, maxLength)}…` : text);
  const first = Array.from({ length: Math.min(errors.length, maxViolations) }, (_, i) => errors[i] as T);
  return first.map((error) => describe(error).map(shorten).join(": ")).join("; ");
}
