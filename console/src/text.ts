/// Formats numbers, sizes and times for display.

const whole = new Intl.NumberFormat('en');
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

export const count = (value: number) => whole.format(Math.round(value));
/// Three digits of a small or a large number, and all of those in between.
export function rough(value: number): string {
  const size = Math.abs(value);
  if (size >= 1e15 || (size > 0 && size < 1e-4)) return Number(value.toPrecision(3)).toExponential();
  return size >= 100 && size < 10_000 ? count(value) : short.format(value);
}

export function bytes(value: number): string {
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];
  let unit = 0;
  for (; value >= 1000 && unit < units.length - 1; ++unit) value /= 1000;
  return `${value.toFixed(value < 10 && unit > 0 ? 1 : 0)} ${units[unit]}`;
}

/// A time that passed, from microseconds to days.
export function span(us: number): string {
  if (us < 1000) return `${Math.round(us)} µs`;
  if (us < 1_000_000) return `${+(us / 1000).toPrecision(3)} ms`;
  const seconds = us / 1_000_000;
  if (seconds < 60) return `${+seconds.toPrecision(3)} s`;
  if (seconds < 3600) return `${Math.round(seconds / 60)} min`;
  return seconds < 86_400 ? `${Math.round(seconds / 3600)} h` : plural(Math.round(seconds / 86_400), 'day');
}

/// A producer may give its record any time, also one that no calendar has.
const iso = (time: Date) => (Number.isNaN(+time) ? '?T?' : time.toISOString());

/// Times are in UTC everywhere, and say so: people who compare notes must not have to ask.
export const clock = (time: Date, digits = 8) => iso(time).split('T')[1]!.slice(0, digits);
export const day = (time: Date) => iso(time).split('T')[0]!;
export const moment = (time: Date) => `${day(time)} ${clock(time)} UTC`;

/// Reads a day or a time as SQL writes it: `2026-12-22 12:00:00.5+00`. One without a zone is in UTC.
export const instant = (text: string) =>
  new Date(text.includes(' ') ? text.replace(' ', 'T').replace(/(\+00)?$/, 'Z') : text);

export const plural = (value: number, one: string, many = one + 's') => `${count(value)} ${value === 1 ? one : many}`;

/// Returns the text as a trace's id, or '' if it is none. Older tracers have ids of 64 bits, which get zeros in front.
export const traceIdIn = (text: string) =>
  /^([\da-f]{16}){1,2}$/i.test(text.trim()) ? text.trim().toLowerCase().padStart(32, '0') : '';

/// One word of a command for the shell. Others have chosen the names, and the user may paste the command.
export function word(text: string): string {
  if (/^[\w@%+=:,./-]+$/.test(text)) return text;
  // Within single quotes, shells disagree only about the backslash.
  return `'${text.replace(/\p{C}/gu, '?').replace(/['\\]/g, "'\\$&'")}'`;
}

/// The last word of a command: a name that must not be taken for an option.
export const lastWord = (name: string) => (name.startsWith('-') ? '-- ' : '') + word(name);
