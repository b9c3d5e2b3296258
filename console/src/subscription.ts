/// Runs SUBSCRIBE, and folds its changes into the current rows.
import { call, Refusal, readLines } from './node';
import { asOf } from './route';
import { type Column, isTime, parseRow, type Rows, rowsHeaders } from './statements';

const rowsMax = 10_000;
const lettersMax = 16_000_000;
const redrawMs = 250;

export interface Subscribed extends Rows {
  changes: number;
  /// The oldest rows were dropped to bound memory.
  isCut: boolean;
}

export const isSubscription = (statement: string) =>
  /^\s*SUBSCRIBE\b/i.test(statement.replace(/--.*|\/\*[\s\S]*?(\*\/|$)/g, ' '));

/// The value of `_row`. It stays at the end of each row, after the visible columns.
export const keyOf = (row: unknown[]) => row.at(-1);

/// Calls `show` with the rows, newest first, a few times a second and once at the end. A changed row keeps its place.
/// Returns when the statement fails or `signal` aborts it. Throws a Refusal if it does not start.
export async function subscribe(statement: string, signal: AbortSignal, show: (now: Subscribed) => void) {
  const response = await call(asOf('v1/sql'), { method: 'POST', body: statement, headers: rowsHeaders, signal });
  const current = new Map<unknown, { row: unknown[]; letters: number }>();
  let columns: Column[] = [];
  let error: Refusal | undefined;
  let [letters, changes, isCut, timer] = [0, 0, false, 0];

  const apply = (row: unknown[], size: number) => {
    changes += 1;
    letters -= current.get(keyOf(row))?.letters ?? 0;
    if (row.at(-2) === 'delete') return current.delete(keyOf(row));
    current.set(keyOf(row), { row, letters: size });
    letters += size;
  };
  const evict = () => {
    for (const [key, oldest] of current) {
      if (current.size <= rowsMax && letters <= lettersMax) break;
      current.delete(key);
      letters -= oldest.letters;
      isCut = true;
    }
  };
  const redraw = () => {
    timer = 0;
    const rows = Array.from(current.values(), ({ row }) => row).reverse();
    // The snapshot arrives in no particular order.
    const time = columns.findIndex(isTime);
    const timeOf = (row: unknown[]) => String(row[time] ?? '');
    if (time >= 0) rows.sort((a, b) => +(timeOf(a) < timeOf(b)) - +(timeOf(a) > timeOf(b)));
    show({ columns, rows, error, changes, isCut });
  };
  const take = (lines: string[]) => {
    for (const line of lines) {
      const item = parseRow(line);
      if (Array.isArray(item)) apply(item, line.length);
      else if (item.columns) columns = item.columns.slice(0, -2);
      else if (item.error) error = Refusal.of(item, 400);
    }
    evict();
    timer ||= setTimeout(redraw, redrawMs);
    return true;
  };

  // A subscription has no regular end, so every other end is reported as an error.
  await readLines(response, take).catch(() => {});
  if (!signal.aborted)
    error ??= new Refusal('The connection to the node was lost.', { hint: 'Run the statement again.' });
  clearTimeout(timer);
  redraw();
}
