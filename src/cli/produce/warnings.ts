import { isUtf8 } from "node:buffer";
import { isDumpLine } from "./dump-line.ts";
import { checkDepth } from "./json-syntax.ts";
import { decodeLatin1, decodeUtf8, type Line } from "./lines.ts";

/** Warns about lines that look malformed. */
export interface LineChecker {
  /** Called with the first non-blank line. */
  begin(first: Line, isJson: boolean): void;
  /** Called for each line that is to be sent. Returns the line, with an `onSent` callback if it needs a warning. */
  check(line: Line): Line;
  end(): void;
}

/** Creates a checker that prints each warning once. `isAutoDetected` is true if the input format was not specified. */
export function createLineChecker(
  name: string,
  isAutoDetected: boolean,
  {
    encoding,
    hasJsonSchema,
    log,
  }: { encoding?: string | undefined; hasJsonSchema?: boolean | undefined; log(text: string): void },
): LineChecker {
  let isText = encoding !== "binary";
  let mayBeCsv = isText && isAutoDetected;
  let isArray = false;
  let count = 0;
  let isJson = /\.(jsonl|ndjson)$/i.test(name);
  const warnInvalid = ({ number }: Line, details: string) => log(`line ${number} of ${name} is not valid ${details}`);
  // These warnings wait for the acknowledgement, because a schema, --key-from or the broker may still reject the line.
  function warnAfterSend(line: Line, isInvalidText: boolean, isInvalidJson: boolean): void {
    if (isInvalidText && isText) {
      isText = false;
      warnInvalid(line, "UTF-8 and is sent unchanged; use --encoding, such as --encoding windows-1252, to convert it");
    }
    if (isInvalidJson && isJson) {
      isJson = false;
      warnInvalid(line, "JSON and is sent unchanged; use --schema json:SUBJECT to reject such lines");
    }
  }
  return {
    begin({ data }, isJsonLine) {
      isJson ||= isJsonLine;
      isArray = isJsonLine && /^\s*\[\s*\{/.test(decodeLatin1(data.subarray(0, 100)));
      if (isJsonLine && isDumpLine(decodeLatin1(data))) {
        log(
          `${name} contains danube-js consume --json output, which is read as ordinary lines; use --format messages to send the original messages`,
        );
      }
    },
    check(line) {
      count++;
      if (mayBeCsv && !isJson && opensCell(line)) {
        mayBeCsv = false;
        log(
          `line ${line.number} of ${name} has an unterminated quoted field; use --format csv to keep multi-line records together`,
        );
      }
      const isInvalidText = isText && !line.problem && !isUtf8(line.data);
      const isInvalidJson = isJson && !hasJsonSchema && !isJsonText(line);
      return isInvalidText || isInvalidJson
        ? { ...line, onSent: warnAfterSend.bind(undefined, line, isInvalidText, isInvalidJson) }
        : line;
    },
    end() {
      if (isArray && count === 1) {
        log(`${name} is a JSON array and is read as one message; use --format json to send each element`);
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
  return quotes % 2 === 1 && /(?:^|[,;\t|])"[^"]*$/.test(decodeLatin1(data).replaceAll('""', ""));
}

function isJsonText({ data, problem }: Line): boolean {
  try {
    const text = decodeUtf8(data);
    checkDepth(text);
    return problem !== undefined || JSON.parse(text) !== undefined;
  } catch {
    return false;
  }
}
