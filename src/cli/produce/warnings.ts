import { Buffer, isUtf8 } from "node:buffer";
import { isConsumed } from "./consumed-message.ts";
import { type Line, latin1 } from "./lines.ts";

/** Warns about lines that look malformed. */
export interface Notes {
  /** Called with the first non-blank line. */
  begin(first: Line, isJson: boolean): void;
  /** Called for each line that is to be sent. Returns the line, with an `onSent` callback if it needs a warning. */
  check(line: Line): Line;
  end(): void;
}

/** Creates a checker that prints each warning once. `isGuess` is true if the input format was not specified. */
export function createNotes(
  name: string,
  isGuess: boolean,
  {
    encoding,
    hasJsonSchema,
    say,
  }: { encoding?: string | undefined; hasJsonSchema?: boolean | undefined; say(text: string): void },
): Notes {
  let isText = encoding !== "binary";
  let mayBeCsv = isText && isGuess;
  let isArray = false;
  let count = 0;
  let isJson = /\.(jsonl|ndjson)$/i.test(name);
  const odd = ({ number }: Line, what: string) => say(`line ${number} of ${name} is not valid ${what}`);
  // These warnings wait for the acknowledgement, because a schema, --key-from or the broker may still reject the line.
  function warnOfSent(line: Line, isInvalidText: boolean, isInvalidJson: boolean): void {
    if (isInvalidText && isText) {
      isText = false;
      odd(line, "UTF-8 and is sent unchanged; use --encoding, such as --encoding windows-1252, to convert it");
    }
    if (isInvalidJson && isJson) {
      isJson = false;
      odd(line, "JSON and is sent unchanged; use --schema json:SUBJECT to reject such lines");
    }
  }
  return {
    begin({ data }, is) {
      isJson ||= is;
      isArray = is && /^\s*\[\s*\{/.test(latin1(data.subarray(0, 100)));
      if (is && isConsumed(latin1(data))) {
        say(
          `${name} contains danube consume --json output, which is read as ordinary lines; use --format messages to send the original messages`,
        );
      }
    },
    check(line) {
      count++;
      if (mayBeCsv && !isJson && opensCell(line)) {
        mayBeCsv = false;
        say(
          `line ${line.number} of ${name} has an unterminated quoted field; use --format csv to keep multi-line records together`,
        );
      }
      const isInvalidText = isText && !line.problem && !isUtf8(line.data);
      const isInvalidJson = isJson && !hasJsonSchema && !isJsonText(line);
      return isInvalidText || isInvalidJson
        ? { ...line, onSent: warnOfSent.bind(undefined, line, isInvalidText, isInvalidJson) }
        : line;
    },
    end() {
      if (isArray && count === 1) {
        say(`${name} is a JSON array and is read as one message; use --format json to send each element`);
      }
    },
  };
}

/** Whether a line looks like the start of a CSV record with a newline in a quoted cell. */
function opensCell({ data }: Line): boolean {
  if (!data.includes(0x22)) {
    return false;
  }
  const quotes = data.reduce((sum, byte) => (byte === 0x22 ? sum + 1 : sum), 0);
  return quotes % 2 === 1 && /(?:^|[,;\t|])"[^"]*$/.test(latin1(data).replaceAll('""', ""));
}

function isJsonText({ data, problem }: Line): boolean {
  try {
    return (
      problem !== undefined ||
      JSON.parse(Buffer.from(data.buffer, data.byteOffset, data.length).toString()) !== undefined
    );
  } catch {
    return false;
  }
}
