/// The time range of a telemetry page. The URL has either `minutes`, or `from` and `until`.
import { momentSeen, queryNow } from './route';
import { quoted } from './statements';
import { clock, day, moment, span } from './text';

export interface Range {
  /// Milliseconds since 1970. Without them the range is the last `minutes`, by the node's clock.
  fixed?: { from: number; until: number };
  minutes: number;
  /// The address names a moment, so the range is none of those that one can choose.
  isSpecial: boolean;
}

export const minute = 60_000;
/// Microseconds up to this time are exact in JavaScript.
const timeMax = Date.UTC(2200, 0);
const iso = (ms: number) => new Date(Math.min(Math.max(ms, 0), timeMax)).toISOString();

/// The range in the address. It never ends after the moment that the user looks at.
export function rangeSeen(usualMinutes = 60): Range {
  const query = queryNow();
  const asked = Math.round(Number(query.get('minutes')));
  const minutes = asked >= 1 && asked <= 366 * 1440 ? asked : usualMinutes;
  const [from, until] = ['from', 'until'].map((name) => Date.parse(query.get(name) ?? '')) as [number, number];
  const isSpecial = until >= 0;
  const end = Math.min(isSpecial ? until : Infinity, momentSeen()?.getTime() ?? Infinity);
  if (end === Infinity) return { minutes, isSpecial };
  return { fixed: { from: isSpecial && from >= 0 ? from : end - minutes * minute, until: end }, minutes, isSpecial };
}

/// For an address: these times, and a margin on both sides.
export const around = (fromUs: number, untilUs: number, marginMinutes = 60) => ({
  from: iso(fromUs / 1000 - marginMinutes * minute),
  until: iso(untilUs / 1000 + marginMinutes * minute),
});
export const allTimes = { from: iso(0), until: iso(timeMax) };
export const hasAllTimes = ({ fixed }: Range) => fixed?.from === 0;

/// The range as a condition of SQL. Its bounds on `_timestamp` let the node skip the rest of the log.
export function within({ fixed, minutes }: Range, earlierMinutes = 0): string {
  const since = (time: string) => `_timestamp >= ${time} AND timestamp >= ${time}`;
  // A sender's clock may be ahead, so the present has no end.
  if (!fixed) return since(`now() - INTERVAL ${minutes + earlierMinutes} MINUTE`);
  const time = (ms: number) => `TIMESTAMPTZ ${quoted(iso(ms))}`;
  return `${since(time(fixed.from - earlierMinutes * minute))} AND _timestamp <= ${time(fixed.until)}`;
}

export const lengthText = (minutes: number) => span(minutes * minute * 1000);

/// The range in words that can end a sentence.
export function inWords(range: Range): string {
  if (!range.fixed) return `in the last ${lengthText(range.minutes)}`;
  const [from, until] = [new Date(range.fixed.from), new Date(range.fixed.until)];
  if (hasAllTimes(range)) return +until >= timeMax ? 'at any time' : `until ${moment(until)}`;
  return `from ${day(from)} ${clock(from)} to ${day(from) === day(until) ? `${clock(until)} UTC` : moment(until)}`;
}
