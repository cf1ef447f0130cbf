import { Buffer, isUtf8 } from "node:buffer";
import { isConsumed } from "./consumed-message.ts";
import type { Line } from "./lines.ts";
import { latin1 } from "./lines.ts";

/** What is odd about lines that are sent all the same. */
export interface Notes {
  /** The first line that is not blank, and whether it is JSON. */
  begin(first: Line, isJson: boolean): void;
  /** Each line that is sent. */
  check(line: Line): void;
  end(): void;
}

/** Tells each of them once. `isGuess`: the user has not said what the lines of the file are. */
export function createNotes(name: string, isBinary: boolean, isGuess: boolean, say: (text: string) => void): Notes {
  let isText = !isBinary;
  let mayBeCsv = isText && isGuess;
  let isArray = false;
  let count = 0;
  let isJson = /\.(jsonl|ndjson)$/i.test(name);
  const odd = ({ number }: Line, what: string) => say(`line ${number} of ${name} is no ${what}`);
  return {
    begin({ data }, is) {
      isJson ||= is;
      isArray = is && /^\s*\[\s*\{/.test(latin1(data.subarray(0, 100)));
      if (is && isConsumed(latin1(data))) {
        say(
          `${name} has lines that danube consume --json wrote, which are sent as they are; --format messages sends the messages in them`,
        );
      }
    },
    check(line) {
      count++;
      if (isText && !line.problem && !isUtf8(line.data)) {
        isText = false;
        odd(line, "UTF-8, and is sent as it is; --encoding windows-1252, for example, converts it");
      }
      if (isJson && !isJsonText(line)) {
        isJson = false;
        odd(line, "JSON, and is sent as it is; --schema json:SUBJECT refuses such lines");
      }
      if (mayBeCsv && !isJson && opensCell(line)) {
        mayBeCsv = false;
        say(
          `line ${line.number} of ${name} begins a cell in quotes, and does not end it; --format csv keeps such records whole`,
        );
      }
    },
    end() {
      if (isArray && count === 1) {
        say(`${name} is a JSON array, which is one message; --format json sends each element of it`);
      }
    },
  };
}

/** Whether a line looks like one of a table, with a line end in a cell. */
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
