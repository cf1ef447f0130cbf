import { self } from "./invocation.ts";
import type { Options } from "./options.ts";

/** Terminal width that help is wrapped to. */
const width = 80;
/** Column where option descriptions start. */
const textColumn = 27;

/**
 * Word-wraps text and replaces `danube` with the name that the CLI was invoked with. Empty lines and indented example
 * lines are not wrapped.
 */
export function wrap(text: string, indent: string = ""): string {
  const lines: string[] = [];
  let line = "";
  const end = () => {
    if (line !== "") {
      lines.push(indent + line);
      line = "";
    }
  };
  for (const given of text
    .trim()
    .replace(/\bdanube(?= \w)/g, self)
    .split("\n")) {
    if (given === "" || given.startsWith(" ")) {
      end();
      lines.push(given && indent + given);
      continue;
    }
    for (const word of given.split(/\s+/)) {
      if (indent.length + line.length + 1 + word.length > width) {
        end();
      }
      line += line === "" ? word : ` ${word}`;
    }
  }
  end();
  return lines.join("\n");
}

/** Formats terms and descriptions as two columns. A term that is too long gets a separate line. */
export function glossary(entries: readonly (readonly [word: string, meaning: string])[], column: number): string {
  return entries
    .map(([word, meaning]) => {
      const text = wrap(meaning, " ".repeat(column));
      return word.length < column ? word + text.slice(word.length) : `${word}\n${text}`;
    })
    .join("\n");
}

/** Formats the options section of a command's help. */
export function optionHelp(options: Options): string {
  return Object.entries(options)
    .map(([name, { short, value, help, choices, forms, heading }]) => {
      const word = `  ${short ? `-${short},` : "   "} --${name}${value ? ` ${value}` : ""}`;
      const text = choices ? help.replace(/(?= \((?:broker )?default)|$/, `: ${choices.join(", ")}`) : help;
      const inner = Object.entries(forms ?? {}).map(([form, meaning]) => [`${" ".repeat(8)}${form}`, meaning] as const);
      const lines = glossary([[word, text], ...inner], textColumn);
      return heading ? `\n${heading}:\n${lines}` : lines;
    })
    .join("\n");
}
