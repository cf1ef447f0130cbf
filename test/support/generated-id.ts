/** Returns the attribute that a default producer adds to a message. */
export function generatedIdAttribute(session: string, sequence: number, publishTime: number): Record<string, string> {
  return { "x-deduplication-id": `${session}-${sequence}-${publishTime}` };
}
