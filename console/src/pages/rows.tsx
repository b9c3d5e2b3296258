/// Shows the current rows of a table or view as columns, and a live view's chart.
///
/// The page repeats a query with a LIMIT instead of subscribing. That works for a table of any size and with time
/// travel, sorts and searches on the node, and holds no statement open.
import { useEffect, useRef, useState } from 'preact/hooks';
import { type Answer, settled, useAnswer } from '../node';
import { planOf, planOfColumns, RowChart } from '../parts/RowChart';
import { OneRow, RowTable } from '../parts/RowTable';
import { SearchBox, useSought } from '../parts/SearchBox';
import { SearchMode, useFullText } from '../parts/SearchMode';
import { Empty, State, Trouble } from '../parts/small';
import { change, momentSeen, to, usePlace } from '../route';
import type { Topic } from '../shapes';
import { ask, type Column, named, quoted, type Rows } from '../statements';
import { count, lastWord, plural } from '../text';

const rowsMax = 1000;
/// A larger topic is sorted only on request, because sorting reads all of it.
const sortedRecordsMax = 5_000_000;
/// The pause after a query is this many times its duration, and at least a second.
const pauseFactor = 20;
/// The pause is this much longer while the record count stays the same, as it does for a stored view or a schema change.
const idleFactor = 30;

interface Request {
  name: string;
  topic?: Topic;
  find: string;
  /// The SQL condition of a full-text query, which replaces the substring search.
  fullText: string;
  /// A column's name, after `-` for descending order and `+` for ascending order.
  sort: string;
}

interface Loaded extends Rows {
  tookMs: number;
  /// Which rows the LIMIT has kept, such as "newest".
  kept: string;
}

interface Attempt extends Answer<Loaded> {
  key: string;
  records?: number;
  endedMs: number;
  pauseMs: number;
}

/// Whether the topic only holds a definition: of a stored view, an external table or an external location.
export const hasNoRecords = (topic?: Topic) => /^(view|external|location)$/.test(topic?.model ?? '');

/// Each order is stable, so that a changed row stays in its place.
function orderOf({ topic, sort }: Request, columns: Column[]): { keys: string[]; kept: string } {
  const first = [...columns.keys()].slice(0, 4).map((i) => `${i + 1}`);
  const sorted = columns.findIndex(({ name }) => sort && name === sort.slice(1));
  if (sorted >= 0) return { keys: [`${sorted + 1} ${sort[0] === '-' ? 'DESC' : 'ASC'} NULLS LAST`], kept: 'first' };
  const plan = topic?.model === 'live view' ? planOfColumns(columns) : undefined;
  if (plan?.kind === 'time') return { keys: [`${plan.axis + 1} DESC NULLS LAST`, ...first], kept: 'newest' };
  if (plan?.kind === 'bars') return { keys: [`${plan.amounts[0]! + 1} DESC NULLS LAST`, ...first], kept: 'top' };
  if (!topic || hasNoRecords(topic) || topic.records > sortedRecordsMax) return { keys: [], kept: 'first' };
  if (topic.model === 'stream') return { keys: ['_timestamp DESC', '_offset DESC'], kept: 'newest' };
  return { keys: first, kept: 'first' };
}

async function load(request: Request, signal: AbortSignal) {
  const all = `SELECT * FROM ${named(request.name)}`;
  const { columns } = await ask('v1/sql', `${all} LIMIT 0`, { signal });
  const matches = columns.map(({ name }) => `contains(lower(${named(name)}::TEXT), lower(${quoted(request.find)}))`);
  const { keys, kept } = orderOf(request, columns);
  const filter = request.fullText || matches.join(' OR ');
  const clauses = [all, request.find && `WHERE ${filter}`, keys.length && `ORDER BY ${keys.join(', ')}`];
  // The first statement may have had to start an engine, so it is not measured.
  const startedMs = performance.now();
  const rows = await ask('v1/sql', `${clauses.filter(Boolean).join(' ')} LIMIT ${rowsMax + 1}`, { signal });
  if (rows.error) throw rows.error;
  // One more row than is shown tells whether there are more.
  const end = rows.rows.length > rowsMax ? undefined : rows.end;
  return { ...rows, rows: rows.rows.slice(0, rowsMax), end, kept, tookMs: performance.now() - startedMs };
}

/// Repeats the query while the topic changes, unless `isPaused`.
function useRows(request: Request, isPaused: boolean): Partial<Attempt> {
  const key = JSON.stringify([request.find, request.fullText, request.sort, request.topic?.model]);
  const latest = useRef({ request, isPaused });
  latest.current = { request, isPaused };
  const last = useRef<Attempt>(undefined);
  const refresh = async (signal: AbortSignal) => {
    const { request, isPaused } = latest.current;
    const { records, records_in_per_second: rate } = request.topic ?? {};
    const [before, startedMs] = [last.current, performance.now()];
    if (before?.key === key) {
      const isIdle = !rate && records === before.records && !before.error;
      const pauseMs = isIdle ? Math.max(before.pauseMs, 1000) * idleFactor : before.pauseMs;
      if (isPaused || startedMs < before.endedMs + pauseMs) return before;
    }
    last.current = undefined;
    // `useAnswer` would hide a transient error behind the last rows, which the page calls live.
    const result = await settled(load(request, signal));
    const endedMs = performance.now();
    const pauseMs = Math.max((result.value?.tookMs ?? endedMs - startedMs) * pauseFactor, result.error ? 5000 : 0);
    if (!signal.aborted) last.current = { ...result, key, records, endedMs, pauseMs };
    return last.current;
  };
  return useAnswer(refresh, [key], 1000).value ?? {};
}

export function CurrentRows({ name, topic }: { name: string; topic?: Topic }) {
  const isPast = !!momentSeen();
  const find = useSought();
  const fullText = useFullText(find);
  const { query } = usePlace();
  const sort = query.get('sort') ?? '';
  const [isPaused, setPaused] = useState(false);
  const [chosen, setChosen] = useState<{ answer: Rows; row: unknown[] }>();
  const { value: answer, error, pauseMs = 0 } = useRows({ name, topic, find, fullText, sort }, isPaused || !!chosen);
  useEffect(() => setChosen(undefined), [find, fullText, sort]);

  // In another order, the first rows would not be the newest or the highest ones.
  const plan = answer && topic?.model === 'live view' && (answer.end || !sort) && planOf(answer, true);
  const by = answer?.columns.findIndex((column) => sort && column.name === sort.slice(1)) ?? -1;
  const isStill = isPaused || !!chosen;
  const pace = pauseMs < 5000 ? 'live' : `refreshed every ${count(Math.round(pauseMs / 1000))} s`;
  const toggle = () => {
    setPaused(!isStill);
    setChosen(undefined);
  };
  return (
    <>
      {plan && <RowChart answer={answer} plan={plan} isLive />}
      <SearchBox hint={query.get('words') ? 'disk AND "out of space"' : 'Search all columns'}>
        <SearchMode table={name} />
        {!isPast && (
          <button type="button" onClick={toggle}>
            {isStill ? 'Resume' : 'Pause'}
          </button>
        )}
        {answer && !isPast && <State is={isStill ? 'idle' : 'ok'}>{isStill ? 'paused' : pace}</State>}
        <span class="soft small">
          {!answer && !error && 'Loading …'}
          {answer &&
            (answer.end ? plural(answer.rows.length, 'row') : `${answer.kept} ${count(answer.rows.length)} rows`)}
        </span>
      </SearchBox>
      {error && <Trouble error={error} />}
      {answer?.warning && <p role="note">Warning: {answer.warning}</p>}
      {answer?.rows.length === 0 && (
        <Empty
          title={find ? `No rows match “${find}”` : 'No rows'}
          command={
            find || !/^(stream|table)$/.test(topic?.model ?? '') ? '' : `dlog topic import ${lastWord(name)} FILE`
          }
        >
          Columns: {answer.columns.map((column) => column.name).join(', ')}.{' '}
          {!hasNoRecords(topic) && <a href={to('topics', name, { tab: 'records' })}>Show the records.</a>}
        </Empty>
      )}
      {!!answer?.rows.length && (
        <div class={`split fill ${chosen ? 'open' : ''}`}>
          <RowTable
            label={`Rows of ${name}`}
            answer={answer}
            chosen={chosen?.row}
            choose={(row) => setChosen({ answer, row })}
            sorting={[
              by < 0 ? undefined : { by, isDown: sort[0] === '-' },
              ({ by, isDown }) => change({ sort: (isDown ? '-' : '+') + answer.columns[by]!.name }),
            ]}
          />
          {chosen && <OneRow {...chosen} close={() => setChosen(undefined)} />}
        </div>
      )}
    </>
  );
}
