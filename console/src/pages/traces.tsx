/// Finds traces in the topic `dlog_traces`, the newest first.
import { useLayoutEffect, useState } from 'preact/hooks';
import type { PageProps } from '../frame';
import { SearchBox, useSought } from '../parts/SearchBox';
import { Command, Empty, State } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { HowToSend, RangeChoice, Refused, ServiceChoice, Tally, timeColumn } from '../parts/telemetry';
import { around, inWords, type Range, rangeSeen, within } from '../range';
import { change, to, usePlace } from '../route';
import { beginningOf, durationUs, every, has, literal, useRows } from '../telemetry';
import { count, plural, span, traceIdIn } from '../text';
import { Trace } from './trace';

interface Summary {
  id: string;
  /// Of its root, or of its first span if the root has not come.
  name: string;
  service: string;
  start_us: number;
  duration_us: number;
  spans: number;
  errors: number;
  /// When the last span began that the search has found.
  found_us: number;
}

const tracesMax = 500;
/// A trace that reaches into the range is summed up with its spans of so many minutes before it.
const earlierMinutes = 10;

/// One span has to fit all of `fits`. The span that failed may be another. The traces are chosen first, so that only
/// those which are shown are summed up.
function statementFor(range: Range, fits: string, isFailed: boolean): string {
  const ofRoot = (column: string) => `arg_min(${beginningOf(column)}, (parent_span_id IS NOT NULL, timestamp))`;
  const start = 'min(epoch_us(timestamp))';
  return `WITH found AS (
  SELECT trace_id, epoch_us(max(timestamp) FILTER (${fits})) AS found_us FROM dlog_traces
  WHERE ${within(range)} AND (${fits}${isFailed ? " OR status = 'error'" : ''})
  GROUP BY trace_id HAVING bool_or(${fits})${isFailed ? " AND bool_or(status = 'error')" : ''}
  ORDER BY found_us DESC LIMIT ${tracesMax})
SELECT trace_id AS id, ${ofRoot('span_name')} AS name, ${ofRoot('service')} AS service,
  ${start} AS start_us, max(epoch_us(timestamp) + ${durationUs}) - ${start} AS duration_us, found_us,
  count(DISTINCT span_id) AS spans, count(DISTINCT span_id) FILTER (status = 'error') AS errors
FROM dlog_traces JOIN found USING (trace_id) WHERE ${within(range, earlierMinutes)}
GROUP BY trace_id, found_us ORDER BY start_us DESC`;
}

const addressOf = ({ id, start_us, duration_us }: Summary) =>
  to('traces', id, around(start_us, start_us + duration_us));

function columnsFor(range: Range, longest: number): Column<Summary>[] {
  return [
    { ...timeColumn('Start, UTC', range, (row: Summary) => row.start_us), isMinor: true },
    {
      name: 'Request',
      width: 'minmax(0, 2fr)',
      order: (row) => row.name,
      cell: (row) => <a href={addressOf(row)}>{row.name.trim() || row.id}</a>,
    },
    {
      name: 'Service',
      width: 'minmax(0, 1fr)',
      isMinor: true,
      order: (row) => row.service,
      cell: (row) => row.service,
    },
    {
      name: 'Spans',
      width: '60px',
      isNumber: true,
      isMinor: true,
      order: (row) => row.spans,
      cell: (row) => count(row.spans),
    },
    {
      name: 'Duration',
      width: '76px',
      isNumber: true,
      order: (row) => row.duration_us,
      cell: (row) => span(row.duration_us),
    },
    {
      name: 'Relative duration',
      width: 'minmax(0, 1fr)',
      isMinor: true,
      cell: (row) => (
        <span class="bar">
          <i style={{ width: `${(row.duration_us * 100) / longest}%` }} />
        </span>
      ),
    },
    {
      name: 'Outcome',
      width: '84px',
      order: (row) => -row.errors,
      cell: ({ errors }) => (errors ? <State is="bad">{plural(errors, 'error')}</State> : <State is="ok">ok</State>),
    },
  ];
}

/// A part of the span's name, or an attribute of the span or its resource, as in `sale.id=7`.
function conditionOf(sought: string): string {
  const [, key, value] = /^([\w.-]+)=(.*)$/.exec(sought) ?? [];
  const inName = has('span_name', sought);
  if (!key) return inName;
  const member = literal(key);
  return `(${inName} OR ${literal(value!)} IN (attributes->>${member}, resource->>${member}))`;
}

function Search({ session }: PageProps) {
  const { query } = usePlace();
  const sought = useSought().trim();
  const range = rangeSeen();
  const [service, isFailed, leastMs] = [query.get('service') ?? '', query.has('failed'), Number(query.get('ms'))];
  const hasLeast = leastMs > 0 && Number.isFinite(leastMs);
  const [typedMs, setTypedMs] = useState('');
  useLayoutEffect(() => setTypedMs(hasLeast ? `${leastMs}` : ''), [hasLeast && leastMs]);
  const fits = every(
    service && `service = ${literal(service)}`,
    sought && conditionOf(sought),
    hasLeast && `duration_ms >= ${leastMs}`,
  );
  const statement = statementFor(range, fits, isFailed);
  const found = useRows<Summary>(statement);
  const rows = found.rows ?? [];
  const longest = rows.reduce((most, row) => Math.max(most, row.duration_us), 1);
  const oldest = rows.reduce((least, row) => Math.min(least, row.found_us), Infinity);
  return (
    <main class="fixed">
      <div class="line">
        <h1>Traces</h1>
        <Tally found={found} text={plural(rows.length, 'trace')} oldestUs={rows.length === tracesMax ? oldest : 0} />
        <a class="right small" href={to('sql', '', { text: statement })}>
          Open in SQL
        </a>
      </div>
      <SearchBox hint="Span name, attribute=value or trace ID">
        <ServiceChoice table="dlog_traces" range={range} hasRows={!found.isMissing} />
        <input
          class="short"
          type="number"
          min="0"
          step="any"
          aria-label="Minimum span duration in milliseconds"
          placeholder="Min. duration, ms"
          value={typedMs}
          onInput={(event) => setTypedMs(event.currentTarget.value)}
          onChange={(event) => change({ ms: event.currentTarget.value })}
        />
        <RangeChoice range={range} />
        <label class="line">
          <input type="checkbox" checked={isFailed} onChange={() => change({ failed: isFailed ? '' : 'yes' })} />
          Only with errors
        </label>
      </SearchBox>
      {found.error && <Refused error={found.error} topic="dlog_traces" session={session} />}
      {found.isMissing && (
        <HowToSend title="No traces yet">
          <p class="soft">The node can also trace its own work:</p>
          <Command text="dlog serve --observe" />
        </HowToSend>
      )}
      {found.rows?.length === 0 && !found.isBusy && (
        <Empty title={`No ${fits !== 'true' || isFailed ? 'matching ' : ''}traces ${inWords(range)}`}>
          Try a longer time range.
        </Empty>
      )}
      {rows.length > 0 && (
        <Table
          label="Traces"
          isLong
          rows={rows}
          open={(row) => location.assign(addressOf(row))}
          columns={columnsFor(range, longest)}
        />
      )}
    </main>
  );
}

export default function Traces(props: PageProps) {
  const soughtId = traceIdIn(useSought());
  // Back must not come to the search again, which would lead here.
  useLayoutEffect(() => {
    if (soughtId && !props.item) location.replace(to('traces', soughtId));
  }, [soughtId, props.item]);
  const id = traceIdIn(props.item) || props.item || soughtId;
  return id ? <Trace key={id} id={id} session={props.session} /> : <Search {...props} />;
}
