/// Shows the current rows of a table or view as columns, and a live view's chart.
///
/// The page repeats a query with a LIMIT instead of subscribing. That works for a table of any size and with time
/// travel, sorts and searches on the node, and holds no statement open.
import { useEffect, useRef, useState } from 'preact/hooks';
import { type Answer, useAnswer } from '../node';
import { planOf, planOfColumns, RowChart } from '../parts/RowChart';
import { OneRow, RowTable } from '../parts/RowTable';
import { SearchBox, useSought } from '../parts/SearchBox';
import { Empty, State, Trouble } from '../parts/small';
import { change, momentSeen, to, usePlace } from '../route';
import type { Topic } from '../shapes';
import { ask, type Column, named, quoted, type Rows } from '../statements';
import { count, lastWord, plural } from '../text';

const rowsMax = 1000;
/// A larger topic is sorted only on request, because sorting reads all of it.
const sortedRecordsMax = 5_000_000;
/// A schema change or a stored view's input does not change the topic's record count.
const idleRefreshMs = 30_000;
/// The pause between queries is this many times their duration, and at least a second.
const pauseFactor = 10;

interface Request {
  name: string;
  topic?: Topic;
  find: string;
  /// A column's name, after `-` for descending order and `+` for ascending order.
  sort: string;
}

interface Loaded extends Rows {
  request: string;
  records?: number;
  startedMs: number;
  tookMs: number;
  /// Which rows the LIMIT has kept, such as "newest".
  kept: string;
}

/// Each order is stable, so that a changed row stays in its place.
function orderOf({ topic, sort }: Request, columns: Column[]): { keys: string[]; kept: string } {
  const first = [...columns.keys()].slice(0, 4).map((i) => `${i + 1}`);
  const sorted = columns.findIndex(({ name }) => sort && name === sort.slice(1));
  if (sorted >= 0) return { keys: [`${sorted + 1} ${sort[0] === '-' ? 'DESC' : 'ASC'} NULLS LAST`], kept: 'first' };
  const plan = topic?.model === 'live view' ? planOfColumns(columns) : undefined;
  if (plan?.kind === 'time') return { keys: [`${plan.axis + 1} DESC NULLS LAST`, ...first], kept: 'newest' };
  if (plan?.kind === 'bars') return { keys: [`${plan.amounts[0]! + 1} DESC NULLS LAST`, ...first], kept: 'top' };
  if (!topic || topic.model === 'view' || topic.records > sortedRecordsMax) return { keys: [], kept: 'first' };
  if (topic.model === 'log') return { keys: ['_timestamp DESC', '_offset DESC'], kept: 'newest' };
  return { keys: first, kept: 'first' };
}

async function load(request: Request, signal: AbortSignal) {
  const all = `SELECT * FROM ${named(request.name)}`;
  const { columns } = await ask('v1/sql', `${all} LIMIT 0`, { signal });
  const matches = columns.map(({ name }) => `contains(lower(${named(name)}::TEXT), lower(${quoted(request.find)}))`);
  const { keys, kept } = orderOf(request, columns);
  const clauses = [all, request.find && `WHERE ${matches.join(' OR ')}`, keys.length && `ORDER BY ${keys.join(', ')}`];
  // The first statement may have had to start an engine, so it is not measured.
  const startedMs = performance.now();
  const rows = await ask('v1/sql', `${clauses.filter(Boolean).join(' ')} LIMIT ${rowsMax + 1}`, { signal });
  if (rows.error) throw rows.error;
  // One more row than is shown tells whether there are more.
  const end = rows.rows.length > rowsMax ? undefined : rows.end;
  return { ...rows, rows: rows.rows.slice(0, rowsMax), end, kept, startedMs, tookMs: performance.now() - startedMs };
}

/// Repeats the query while the topic changes, unless `isPaused`.
function useRows(request: Request, isPaused: boolean): Answer<Loaded> {
  const key = JSON.stringify([request.find, request.sort, request.topic?.model]);
  const latest = useRef({ request, isPaused });
  latest.current = { request, isPaused };
  const last = useRef<Loaded>(undefined);
  const refresh = async (signal: AbortSignal) => {
    const { request, isPaused } = latest.current;
    const { records, records_in_per_second: rate } = request.topic ?? {};
    const before = last.current;
    if (before?.request === key) {
      const ageMs = performance.now() - before.startedMs;
      const isDue = rate || records !== before.records || ageMs > idleRefreshMs;
      if (isPaused || !isDue || ageMs < before.tookMs * pauseFactor) return before;
    }
    last.current = undefined;
    const rows = await load(request, signal);
    last.current = { ...rows, request: key, records };
    return last.current;
  };
  // `useAnswer` would hide a transient error behind the last rows, which the page calls live.
  const attempt = (signal: AbortSignal): Promise<Answer<Loaded>> =>
    refresh(signal).then(
      (value) => ({ value }),
      (error) => ({ error }),
    );
  return useAnswer(attempt, [key], (result) => (result?.error ? 5000 : 1000)).value ?? {};
}

export function CurrentRows({ name, topic }: { name: string; topic?: Topic }) {
  const isPast = !!momentSeen();
  const find = useSought();
  const sort = usePlace().query.get('sort') ?? '';
  const [isPaused, setPaused] = useState(false);
  const [chosen, setChosen] = useState<{ answer: Rows; row: unknown[] }>();
  const { value: answer, error } = useRows({ name, topic, find, sort }, isPaused || !!chosen);
  useEffect(() => setChosen(undefined), [find, sort]);

  // In another order, the first rows would not be the newest or the highest ones.
  const plan = answer && topic?.model === 'live view' && (answer.end || !sort) && planOf(answer, true);
  const by = answer?.columns.findIndex((column) => sort && column.name === sort.slice(1)) ?? -1;
  const isStill = isPaused || !!chosen;
  const toggle = () => {
    setPaused(!isStill);
    setChosen(undefined);
  };
  return (
    <>
      {plan && <RowChart answer={answer} plan={plan} isLive />}
      <SearchBox hint="Search all columns">
        {!isPast && (
          <button type="button" onClick={toggle}>
            {isStill ? 'Resume' : 'Pause'}
          </button>
        )}
        {answer && !isPast && <State is={isStill ? 'idle' : 'ok'}>{isStill ? 'paused' : 'live'}</State>}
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
          command={find || !/^(log|table)$/.test(topic?.model ?? '') ? '' : `dlog topic import ${lastWord(name)} FILE`}
        >
          Columns: {answer.columns.map((column) => column.name).join(', ')}.{' '}
          {topic?.model !== 'view' && <a href={to('topics', name, { tab: 'records' })}>Show the records.</a>}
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
