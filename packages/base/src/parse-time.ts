/** Parses RFC 3339 timestamps, such as `2030-01-31T12:00:00.5+01:00`. */

/**
 * Matches an RFC 3339 timestamp. A space is accepted as the sign of the offset, because an unescaped `+` in a URL query
 * is decoded as a space.
 */
const TIME =
  /^(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d:\d\d)(?:\.(\d+))?(?:[Zz]|([-+ ])([01]\d|2[0-3]):([0-5]\d))$/;
const MS_PER_MINUTE = 60_000;

/**
 * Returns a timestamp as milliseconds since the Unix epoch, rounded down, or undefined if the text is not a valid
 * timestamp.
 */
export function parseTime(text: string): number | undefined {
  const match = TIME.exec(text);
  if (match === null) return undefined;
  const [, date = '', time = '', fraction = '', sign = '+', hours = '0', minutes = '0'] = match;
  const local = `${date}T${time}.${fraction.slice(0, 3).padEnd(3, '0')}Z`;
  const localMs = Date.parse(local);
  // `Date.parse` rolls a date such as February 30 over into the next month. Formatting the result again detects that.
  if (Number.isNaN(localMs) || new Date(localMs).toISOString() !== local) return undefined;
  const offsetMs = (Number(hours) * 60 + Number(minutes)) * MS_PER_MINUTE;
  return sign === '-' ? localMs + offsetMs : localMs - offsetMs;
}
