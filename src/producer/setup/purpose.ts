/** What a producer sends, if the client created it for itself. The application cannot recreate such a producer. */
export type Purpose = "requests" | "replies" | "dead letters";

/** A symbol is not a public option, and survives the telemetry wrappers that these options pass through. */
const purposeKey: unique symbol = Symbol("purpose");

/** Returns the property that marks the options of an internal producer. Spread it into the options. */
export function withPurpose(purpose: Purpose): object {
  return { [purposeKey]: purpose };
}

export function purposeOf(options: object): Purpose | undefined {
  return (options as { [purposeKey]?: Purpose })[purposeKey];
}
