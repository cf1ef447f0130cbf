/** Wraps a line of text at spaces. A word that exceeds the width gets a line of its own. */
export function wrapWords(text: string, width: number): string[] {
  return text.match(new RegExp(`\\S.{0,${width - 1}}(?= |$)|\\S+`, "gu")) ?? [];
}
