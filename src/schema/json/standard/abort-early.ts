// Libraries collect an issue for each invalid member, which can exhaust the heap. Standard Schema has no option to stop
// at the first one, but Zod's own API does.

import { type Issue, mayNeedRevival } from "./issues.ts";

interface ZodParser {
  safeParse(value: unknown, options: { abortEarly: boolean }): { data?: unknown; error?: { issues: Issue[] } };
}

/**
 * Validates parsed JSON up to its first issue. Versions of Zod that ignore the option report all issues. Returns
 * `undefined` if the value needs a regular validation.
 */
export function validateUntilFirstIssue(
  schema: object,
  json: unknown,
): { value: unknown } | { issues: Issue[] } | undefined {
  if (!("_zod" in schema && "safeParse" in schema)) {
    return undefined;
  }
  try {
    const { data, error } = (schema as ZodParser).safeParse(json, { abortEarly: true });
    if (!error) {
      return { value: data };
    }
    return mayNeedRevival(json, error.issues) ? undefined : { issues: error.issues };
  } catch {
    // The regular validation distinguishes a transform that throws from one that is asynchronous.
    return undefined;
  }
}
