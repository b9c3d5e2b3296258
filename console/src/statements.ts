/// Runs SQL and openCypher statements and reads their rows.
import { call, Refusal, readLines } from './node';
import { asOf } from './route';

export interface Column {
  name: string;
  type: string;
}

export interface Rows {
  columns: Column[];
  rows: unknown[][];
  /// Set if the statement has succeeded: its kind, and the rows that it has returned or changed.
  end?: { command: string; rows: number };
  /// Set if it has failed after its first rows. Without `end` and `error` there were more than the page takes.
  error?: Refusal;
  /// The node's warnings, as about time travel or values that do not fit their columns.
  warning?: string;
}

export const rowsHeaders = { Accept: 'application/vnd.dlog.rows' };
const rowsMax = 100_000;
const lettersMax = 32_000_000;

/// A number whose text JavaScript would change, such as 12.50 or a long id, becomes an object that keeps it.
export function parseRow(line: string): any {
  const raw = (JSON as any).rawJSON;
  if (!raw || !/\d{16}|\d\.\d/.test(line)) return JSON.parse(line);
  return JSON.parse(line, (_, value, context?: { source?: string }) =>
    typeof value === 'number' && String(value) !== context?.source ? raw(context?.source) : value,
  );
}

/// A value of a row as the node has written it.
export const textOf = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));
export const isNumber = ({ type }: Column) => /^(SMALLINT|INTEGER|BIGINT|REAL|FLOAT|DOUBLE|DECIMAL)$/.test(type);
export const isTime = ({ type }: Column) => /^(TIMESTAMP(TZ)?|DATE)$/.test(type);

export interface Asking {
  /// To abort ends the statement in the node too.
  signal?: AbortSignal;
  /// Gets the rows so far. If it returns false, no more are read.
  watch?: (rows: unknown[][]) => boolean;
  /// Reads the tables as they are now, whatever moment the user looks at.
  isOfNow?: boolean;
}

/// Throws a Refusal if the statement fails before its first rows.
export async function ask(path: string, statement: string, { signal, watch, isOfNow }: Asking = {}): Promise<Rows> {
  const request = { method: 'POST', body: statement, headers: rowsHeaders, signal };
  const response = await call(isOfNow ? path : asOf(path), request);
  const answer: Rows = { columns: [], rows: [], warning: response.headers.get('DLog-Warning') ?? undefined };
  const take = (lines: string[]) => {
    for (const line of lines) {
      const item = parseRow(line);
      if (Array.isArray(item) && answer.rows.length === rowsMax) return false;
      if (Array.isArray(item)) answer.rows.push(item);
      else if (item.columns) answer.columns = item.columns;
      else if (item.error) answer.error = Refusal.of(item, 400);
      else Object.assign(answer, { end: item, warning: item.warning ?? answer.warning });
    }
    return watch?.(answer.rows) ?? true;
  };
  await readLines(response, take, lettersMax).catch((error) => {
    if (signal?.aborted) throw error;
    answer.error = new Refusal('The connection to the node was lost before the statement ended.');
  });
  return answer;
}

/// For the page's own statements: returns an object for each row.
export async function sql<T>(statement: string, signal?: AbortSignal, isOfNow = false): Promise<T[]> {
  const { columns, rows, error } = await ask('v1/sql', statement, { signal, isOfNow });
  if (error) throw error;
  return rows.map((row) => Object.fromEntries(columns.map(({ name }, i) => [name, row[i]])) as T);
}

/// A text as SQL writes it.
export const quoted = (value: string) => `'${value.replaceAll("'", "''")}'`;
/// A name as SQL writes it.
export const named = (name: string) => `"${name.replaceAll('"', '""')}"`;
