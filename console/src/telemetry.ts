/// Queries the trace and log tables (docs/guides/telemetry/telemetry-ingestion.md).
import { useState } from 'preact/hooks';
import { type Refusal, useAnswer } from './node';
import { quoted, sql } from './statements';

export interface Found<Row> {
  /// The last answer. It stays while the next is on its way.
  rows?: Row[];
  error?: Refusal;
  /// The node makes the table when the first rows come.
  isMissing: boolean;
  isBusy: boolean;
  askAgain: () => void;
}

const undefinedTable = '42P01';

/// The statement has to bound its times itself. `at=` would end the table at its first record that is younger than the
/// moment, and telemetry does not come in the order of its times.
export function useRows<Row>(statement: string, more: unknown[] = []): Found<Row> {
  const [round, setRound] = useState(0);
  const keys = [statement, round, ...more];
  const { value, error } = useAnswer(
    async (signal) => {
      const rows = await sql<Row>(statement, signal, true).catch((error: Refusal) => {
        if (error.code !== undefinedTable) throw error;
        return undefined;
      });
      return { rows, keys };
    },
    keys,
    (last) => (last && !last.rows ? 3000 : 0),
  );
  return {
    rows: value?.rows,
    error,
    isMissing: !!value && !value.rows,
    isBusy: !error && keys.some((key, i) => key !== value?.keys[i]),
    askAgain: () => setRound(round + 1),
  };
}

/// A text of the user as SQL writes it. A zero byte would end the statement.
export const literal = (text: string) => quoted(text.replaceAll('\0', '\ufffd'));
/// Whether the column has this text in it, in capitals or not. Unlike in LIKE, no character is special.
export const has = (column: string, text: string) => `contains(lower(${column}), lower(${literal(text)}))`;
/// All of the conditions that are not empty.
export const every = (...conditions: (string | false)[]) => conditions.filter(Boolean).join(' AND ') || 'true';
/// As much of a text as a row can show.
export const beginningOf = (column: string) => `coalesce(left(${column}, 300), '')`;
/// A span's length in whole microseconds, also if a row has none or an absurd one.
export const durationUs = '(least(greatest(duration_ms, 0), 1e12) * 1000)::BIGINT';
