import { cliName } from "./invocation.ts";
import type { Options } from "./options.ts";
import { wrapWords } from "./word-wrap.ts";

/** Terminal width that help is wrapped to. */
const width = 80;
/** Column where option descriptions start. */
const textColumn = 27;

/**
 * Word-wraps text and replaces `danube-js` with the command that started the CLI. Empty lines and indented example
 * lines are not wrapped.
 */
export function wrap(text: string, indent: string = ""): string {
  return text
    .trim()
    .replace(/\bdanube-js(?= \w)/g, cliName)
    .replace(/^(?:\S.*\n)*\S.*/gm, (paragraph) =>
      wrapWords(paragraph.replace(/\s+/g, " "), width - indent.length).join("\n"),
    )
    .replace(/^(?=.)/gm, indent);
}

/** Formats terms and descriptions as two columns. A term that is too long gets a separate line. */
export function formatDefinitionList(
  entries: readonly (readonly [word: string, meaning: string])[],
  column: number,
): string {
  return entries
    .map(([term, description]) => {
      const text = wrap(description, " ".repeat(column));
      return term.length < column ? term + text.slice(term.length) : `${term}\n${text}`;
    })
    .join("\n");
}

/** Formats the options section of a command's help. */
export function formatOptionHelp(options: Options): string {
  return Object.entries(options)
    .map(([name, { short, value, help, choices, forms, heading }]) => {
      const term = `  ${short ? `-${short},` : "   "} --${name}${value ? ` ${value}` : ""}`;
      const text = choices ? help.replace(/(?= \((?:broker )?default)|$/, `: ${choices.join(", ")}`) : help;
      const formEntries = Object.entries(forms ?? {}).map(
        ([form, description]) => [`${" ".repeat(8)}${form}`, description] as const,
      );
      const lines = formatDefinitionList([[term, text], ...formEntries], textColumn);
      return heading ? `\n${heading}:\n${lines}` : lines;
    })
    .join("\n");
}
