/// Shows the log lines of the topic `dlog_logs`, the newest first.
import { useMemo } from 'preact/hooks';
import type { PageProps } from '../frame';
import { SearchBox, useSought } from '../parts/SearchBox';
import { SearchMode, useFullText } from '../parts/SearchMode';
import { CloseButton, Empty, Json, type Level, State, Trouble } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import {
  Attributes,
  cut,
  exactly,
  HowToSend,
  RangeChoice,
  Refused,
  ServiceChoice,
  Tally,
  timeColumn,
} from '../parts/telemetry';
import { around, inWords, type Range, rangeSeen, within } from '../range';
import { change, to, usePlace } from '../route';
import { quoted } from '../statements';
import { beginningOf, every, has, literal, useRows } from '../telemetry';
import { plural, traceIdIn } from '../text';

interface Entry {
  _partition: number;
  _offset: number;
  time_us: number;
  severity: string | null;
  service: string;
  beginning: string;
}

interface Detail {
  message: string | null;
  severity_text: string | null;
  event_name: string | null;
  trace_id: string | null;
  span_id: string | null;
  attributes: unknown;
  resource: unknown;
  scope: unknown;
}

const entriesMax = 1000;
const severities = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'];
const rankOf = (severity: string | null) => severities.indexOf(severity ?? '');
const levelOf = (severity: string): Level =>
  rankOf(severity) > rankOf('warn') ? 'bad' : severity === 'warn' ? 'warn' : 'idle';
const placeOf = ({ _partition, _offset }: Entry) => `${_partition}@${_offset}`;

/// A word has to be in the line or its attributes, or be its service, its severity or its trace.
function conditionOf(word: string): string {
  const id = traceIdIn(word);
  const parts = [
    has('message', word),
    has('attributes::TEXT', word),
    `service = ${literal(word)}`,
    rankOf(word) >= 0 && `severity = ${literal(word)}`,
    id && `trace_id = ${quoted(id)}`,
  ];
  return `(${parts.filter(Boolean).join(' OR ')})`;
}

const columnsFor = (range: Range): Column<Entry>[] => [
  { ...timeColumn('Time, UTC', range, (row: Entry) => row.time_us), isMinor: true },
  {
    name: 'Severity',
    width: '64px',
    order: (row) => -rankOf(row.severity),
    cell: ({ severity }) => severity && <State is={levelOf(severity)}>{severity}</State>,
  },
  { name: 'Service', width: '110px', isMinor: true, order: (row) => row.service, cell: (row) => row.service },
  { name: 'Message', width: 'minmax(0, 1fr)', isData: true, cell: (row) => row.beginning },
];

function LineDetail({ entry }: { entry: Entry }) {
  const { rows, error, isBusy } = useRows<Detail>(
    `SELECT message, severity_text, event_name, trace_id, span_id, attributes, resource, scope FROM dlog_logs
WHERE _partition = ${entry._partition} AND _offset = ${entry._offset}`,
  );
  const detail = rows?.[0];
  const facts = {
    Time: exactly(entry.time_us),
    Service: entry.service,
    Severity: detail?.severity_text ?? entry.severity,
    Event: detail?.event_name,
    Trace: detail?.trace_id,
  };
  return (
    <section class="detail" aria-label="Log line" aria-busy={isBusy} tabIndex={0}>
      <div class="line">
        <h2>Log line</h2>
        <CloseButton close={() => change({ line: '' }, true)} />
      </div>
      <Json text={cut(detail?.message ?? entry.beginning)} />
      <dl class="facts">
        {Object.entries(facts).map(([name, value]) => value && [<dt>{name}</dt>, <dd>{cut(value)}</dd>])}
      </dl>
      {detail?.trace_id && (
        <a
          href={to('traces', detail.trace_id, { span: detail.span_id ?? '', ...around(entry.time_us, entry.time_us) })}
        >
          View trace
        </a>
      )}
      {error && <Trouble error={error} />}
      <Attributes title="Attributes" of={detail?.attributes} />
      <Attributes title="Resource" of={detail?.resource} />
      <Attributes title="Scope" of={detail?.scope} />
    </section>
  );
}

export default function Logs({ session }: PageProps) {
  const { query } = usePlace();
  const range = rangeSeen();
  const [service = '', severity = '', trace = '', span = ''] = ['service', 'severity', 'trace', 'span'].map(
    (name) => query.get(name) ?? '',
  );
  const sought = useSought();
  const fullText = useFullText(sought);
  const fits = every(
    service && `service = ${literal(service)}`,
    rankOf(severity) > 0 && `severity IN (${severities.slice(rankOf(severity)).map(quoted).join(', ')})`,
    trace && `trace_id = ${literal(trace)}`,
    span && `span_id = ${literal(span)}`,
    ...(fullText ? [fullText] : sought.split(/\s+/).filter(Boolean).map(conditionOf)),
  );
  const rest = `FROM dlog_logs\nWHERE ${within(range)}\n  AND ${fits}\nORDER BY _timestamp DESC LIMIT ${entriesMax}`;
  const found = useRows<Entry>(
    `SELECT _partition, _offset, epoch_us(timestamp) AS time_us, left(severity, 20) AS severity,
  ${beginningOf('service')} AS service, ${beginningOf('message')} AS beginning ${rest}`,
  );
  const rows = useMemo(
    () => found.rows?.toSorted((a, b) => b.time_us - a.time_us || b._offset - a._offset) ?? [],
    [found.rows],
  );
  const open = rows.find((row) => placeOf(row) === query.get('line'));
  const times = { from: query.get('from') ?? '', until: query.get('until') ?? '' };
  return (
    <main class="fixed">
      <div class="line">
        <h1>Logs</h1>
        <Tally found={found} text={plural(rows.length, 'line')} oldestUs={rows[entriesMax - 1]?.time_us} />
        <a class="right small" href={to('sql', '', { text: `SELECT * ${rest}` })}>
          Open in SQL
        </a>
      </div>
      <SearchBox hint="Search by text, service or trace ID">
        <SearchMode table="dlog_logs" />
        <ServiceChoice table="dlog_logs" range={range} hasRows={!found.isMissing} />
        <select
          aria-label="Severity"
          value={rankOf(severity) > 0 ? severity : ''}
          onChange={(event) => change({ severity: event.currentTarget.value })}
        >
          <option value="">All severities</option>
          {severities.slice(1).map((name) => (
            <option value={name}>{name === 'fatal' ? name : `${name} and above`}</option>
          ))}
        </select>
        <RangeChoice range={range} />
      </SearchBox>
      {(trace || span) && (
        <div class="line">
          <p class="wraps">
            Filtered by {span && `span ${span} of `}
            <a href={to('traces', trace, { span, ...times })}>trace {trace}</a>
          </p>
          <button type="button" onClick={() => change({ trace: '', span: '' })}>
            Show all lines
          </button>
        </div>
      )}
      {found.error && <Refused error={found.error} topic="dlog_logs" session={session} />}
      {found.isMissing && <HowToSend title="No logs yet" />}
      {found.rows?.length === 0 && !found.isBusy && (
        <Empty title={`No ${fits === 'true' ? '' : 'matching '}lines ${inWords(range)}`}>
          Try a longer time range.
        </Empty>
      )}
      {rows.length > 0 && (
        <div class={`split fill ${open ? 'open' : ''}`}>
          <Table
            label="Log lines"
            isLong
            rows={rows}
            startsAt={open && rows.indexOf(open)}
            open={(row) => change({ line: placeOf(row) }, true)}
            isOpen={(row) => row === open}
            columns={columnsFor(range)}
          />
          {open && <LineDetail key={placeOf(open)} entry={open} />}
        </div>
      )}
    </main>
  );
}
