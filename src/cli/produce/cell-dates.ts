// Rewrites the dates that spreadsheets save in the user's locale as ISO 8601.

/** The order of day and month in a date such as 3/4/2026. */
export type DateOrder = "dmy" | "mdy";
/** The order of a file. `"mixed"` if it has dates in both orders, and `undefined` until a date shows the order. */
export type FileDateOrder = DateOrder | "mixed" | undefined;

// biome-ignore format: a table
const months = [
  "january", "february", "march", "april", "may", "june",
  "july", "august", "september", "october", "november", "december",
];

const weekday = String.raw`(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]{0,6}\.?,? )?`;
const monthName = String.raw`(?<month>[a-z]{3,9})\.?`;
const ordinalDay = String.raw`(?<day>\d\d?)(?:st|nd|rd|th|\.)?`;
/** Includes two-digit years, so that the error can name them. */
const lastYear = String.raw`(?<year>\d{4}|\d\d)`;

/** Matches a date, and whatever follows it as `time`. */
const datePattern = (date: string) => new RegExp(`^${weekday}${date}(?:(?:T|,? |, ?| at )(?<time>\\d.*))?$`, "i");

const numericPattern = datePattern(String.raw`(?<first>\d\d?)(?<mark>[/-]|\. ?)(?<second>\d\d?)\k<mark>${lastYear}\.?`);
const unambiguousPatterns = [
  String.raw`(?<year>\d{4})(?<mark>[/-]|\. ?)(?<month>\d\d?|[a-z]{3,9})\k<mark>(?<day>\d\d?)\.?`,
  String.raw`(?<year>\d{4})年(?<month>\d\d?)月(?<day>\d\d?)日`,
  `${ordinalDay}[ /-]?${monthName},?[ /-]?${lastYear}`,
  `${monthName}[ /-]${ordinalDay},?[ /-]${lastYear}`,
].map(datePattern);

const timePattern = /^(?<hour>\d\d?)(?<minutes>:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(?:(?<half>[ap])\.?m\.?)?(?<zone>.*)$/i;

/** Locales also write no-break spaces, as before AM. */
const withPlainSpaces = (text: string) => text.replace(/\s+/g, " ");
const pad = (number: string | number) => String(number).padStart(2, "0");

/** Detects the order of a numeric date. Returns `undefined` if both orders or neither are valid. */
export function detectDateOrder(text: string): DateOrder | undefined {
  const { first, second, year } = numericPattern.exec(withPlainSpaces(text))?.groups ?? {};
  const [isFirstDay, isSecondDay] = [Number(first) > 12, Number(second) > 12];
  if (year?.length !== 4 || isFirstDay === isSecondDay) {
    return undefined;
  }
  return isFirstDay ? "dmy" : "mdy";
}

/** Whether a cell is a different date in each order, as 3/4/2026 is. */
export function isAmbiguousDate(text: string): boolean {
  const { first, second, year } = numericPattern.exec(withPlainSpaces(text))?.groups ?? {};
  return year?.length === 4 && Number(first) <= 12 && Number(second) <= 12 && Number(first) !== Number(second);
}

/** Rewrites a date and its time, if any. Returns any other text unchanged. Throws if the date has several readings. */
export function toIsoDate(cell: string, order: FileDateOrder): string {
  const text = withPlainSpaces(cell);
  const numeric = numericPattern.exec(text)?.groups;
  const parts = numeric ?? unambiguousPatterns.map((pattern) => pattern.exec(text)?.groups).find(Boolean);
  if (!parts) {
    return cell;
  }
  const { year, first, second, time } = parts;
  if (year?.length !== 4) {
    throw new Error("a two-digit year is ambiguous; export the dates with four-digit years");
  }
  const numericParts = () => (orderOf(text, order) === "dmy" ? [first, second] : [second, first]);
  const [day = "", month = ""] = numeric ? numericParts() : [parts["day"], parts["month"]];
  const monthNumber = /^\d/.test(month) ? month : months.findIndex((name) => name.startsWith(month.toLowerCase())) + 1;
  if (monthNumber === 0) {
    throw new Error("unknown month name; export the dates with English month names, or as 2026-07-01");
  }
  return `${year}-${pad(monthNumber)}-${pad(day)}${time === undefined ? "" : `T${toIsoTime(time)}`}`;
}

function orderOf(text: string, order: FileDateOrder): DateOrder {
  const remedy = "pass --date-order dmy to read 3/4/2026 as 3 April, or --date-order mdy to read it as 4 March";
  if (order === "mixed") {
    throw new Error(
      `the file has dates in mixed order, some day-first and some month-first; correct them, or ${remedy}`,
    );
  }
  if (order === undefined && isAmbiguousDate(text)) {
    throw new Error(`the order of day and month is ambiguous; ${remedy}`);
  }
  const detected = detectDateOrder(text);
  if (order && detected && detected !== order) {
    throw new Error(`the date has the order ${detected}, but --date-order is ${order}`);
  }
  return order ?? detected ?? "dmy";
}

/** Pads the hour, and converts it to the 24-hour clock. */
function toIsoTime(time: string): string {
  const { hour, minutes, half, zone } = timePattern.exec(time)?.groups ?? {};
  if (hour === undefined || (half && (Number(hour) === 0 || Number(hour) > 12))) {
    return time;
  }
  const hours = half ? (Number(hour) % 12) + (half.toLowerCase() === "p" ? 12 : 0) : hour;
  return `${pad(hours)}${minutes}${zone}`;
}
