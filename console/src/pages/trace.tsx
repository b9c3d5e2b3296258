/// Shows one trace as a waterfall: a tree of spans, each with a bar on the timeline.
import { useMemo, useState } from 'preact/hooks';
import { SearchBox, useSought } from '../parts/SearchBox';
import { SpanDetail } from '../parts/SpanDetail';
import { Copy, Empty, State, Tabs } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { exactly, HowToSend, Refused } from '../parts/telemetry';
import { allTimes, around, hasAllTimes, inWords, rangeSeen, within } from '../range';
import { change, to, usePlace } from '../route';
import type { Session } from '../shapes';
import { arrange, endOf, type Line, type Span, unfolded } from '../spans';
import { beginningOf, durationUs, literal, useRows } from '../telemetry';
import { count, plural, span } from '../text';

const spansMax = 20_000;
/// Lines that are deeper are not indented further, and say their level.
const indentsMax = 16;
/// An id alone does not say when its trace was.
const usualMinutes = 1440;

const WidenButton = () => (
  <button type="button" onClick={() => change(allTimes)}>
    Search all retained data
  </button>
);

interface Folding {
  isFolded: (line: Line) => boolean;
  fold: (line: Line, isFolded: boolean) => void;
}

function Branch({ line, folding }: { line: Line; folding?: Folding }) {
  const isFolded = folding?.isFolded(line);
  const toggle = (event: Event) => {
    event.stopPropagation();
    folding?.fold(line, !isFolded);
  };
  return (
    <span class="branch" style={{ '--depth': Math.min(line.depth, indentsMax) }}>
      {folding && line.children.length ? (
        <button
          type="button"
          class="plain twig"
          tabIndex={-1}
          aria-label="Child spans"
          aria-expanded={!isFolded}
          onClick={toggle}
        >
          <svg viewBox="0 0 8 8" aria-hidden="true">
            <path d="M1 0l7 4-7 4z" />
          </svg>
        </button>
      ) : (
        <span class="twig" />
      )}
      {line.is_failed && <State is="bad">error </State>}
      {line.name} <span class="soft">{line.service}</span>
      {line.depth > indentsMax && <span class="soft">, level {count(line.depth + 1)}</span>}
      {line.flaw && <span class="soft">, {line.flaw === 'cycle' ? 'parent cycle' : 'parent missing'}</span>}
    </span>
  );
}

function columnsFor(start: number, length: number, folding?: Folding): Column<Line>[] {
  const share = (us: number) => `${(us * 100) / (length || 1)}%`;
  return [
    { name: 'Span', width: 'minmax(180px, 1fr)', cell: (line) => <Branch line={line} folding={folding} /> },
    { name: 'Duration', width: '64px', isNumber: true, cell: (line) => span(line.duration_us) },
    {
      name: `0 to ${span(length)}; critical path in bold`,
      width: 'minmax(0, 1fr)',
      cell: (line) => (
        <div
          class="way"
          role="img"
          aria-label={`starts at ${span(line.start_us - start)}${line.decides ? ', on the critical path' : ''}`}
        >
          <i
            class={`${line.decides ? 'decides' : ''} ${line.is_failed ? 'bad' : ''}`}
            style={{ left: share(line.start_us - start), width: share(line.duration_us) }}
          />
        </div>
      ),
    },
  ];
}

function Waterfall({ id, spans, isWidest }: { id: string; spans: Span[]; isWidest: boolean }) {
  const { query } = usePlace();
  const [show, sought, levels] = [query.get('show') ?? '', useSought().toLowerCase(), Number(query.get('levels')) || 0];
  const lines = useMemo(() => arrange(spans.slice(0, spansMax)), [spans]);
  /// The spans that the user has folded or unfolded by hand. They override `levels`.
  const [byHand, setByHand] = useState(new Map<string, boolean>());
  const folding: Folding = {
    isFolded: (line) => byHand.get(line.id) ?? (levels > 0 && line.depth + 1 >= levels),
    fold: (line, isFolded) => setByHand(new Map(byHand).set(line.id, isFolded)),
  };
  const fits = (line: Line) =>
    (show !== 'waited' || line.decides) &&
    (show !== 'errors' || line.is_failed) &&
    `${line.name} ${line.service} ${line.id}`.toLowerCase().includes(sought);
  // A search also finds what is folded away.
  const isTree = !show && !sought;
  const shown = isTree ? unfolded(lines, folding.isFolded) : lines.filter(fits);
  const open = lines.find((line) => line.id === query.get('span'));

  const start = lines.reduce((least, line) => Math.min(least, line.start_us), Infinity);
  const end = lines.reduce((most, line) => Math.max(most, endOf(line)), start);
  const errors = lines.filter((line) => line.is_failed).length;
  const orphans = lines.filter((line) => line.flaw === 'missing').length;
  const logs = { trace: id, ...around(start, end, 10) };
  const chooseLevels = (value: string) => {
    setByHand(new Map());
    change({ levels: value });
  };
  return (
    <main class="fixed">
      <div class="line">
        <a href={to('traces')}>Traces</a>
        <h1 class="wraps">{lines[0]!.name.trim() || id}</h1>
        <span class="soft">
          {span(end - start)}, {plural(lines.length, 'span')},{' '}
          {plural(new Set(lines.map((line) => line.service)).size, 'service')}
        </span>
        {errors > 0 && <State is="bad">{plural(errors, 'error')}</State>}
        <span class="right soft small">{exactly(start)}</span>
        <Copy text={id}>Copy trace ID</Copy>
        <a href={to('logs', '', logs)}>View logs</a>
      </div>
      <SearchBox hint="Filter by span name or service" isInstant>
        <Tabs name="show" now={show} all={{ '': 'All', waited: 'Critical path', errors: 'Errors' }} />
        <select
          class="right"
          aria-label="Levels"
          disabled={!isTree}
          value={levels || ''}
          onChange={(event) => chooseLevels(event.currentTarget.value)}
        >
          <option value="">All levels</option>
          {[1, 2, 3, 4, 5].map((depth) => (
            <option value={depth}>{plural(depth, 'level')}</option>
          ))}
        </select>
      </SearchBox>
      {spans.length > spansMax && <State is="warn">Only the first {count(spansMax)} spans are shown.</State>}
      {orphans > 0 && (
        <div class="line">
          <State is="warn">
            The parent of {plural(orphans, 'span')} is missing. It may still be running, or was not exported.
          </State>
          {!isWidest && <WidenButton />}
        </div>
      )}
      {shown.length === 0 && <p class="soft">No matching spans.</p>}
      <div class={`split fill ${open ? 'open' : ''}`}>
        <Table
          label="Spans"
          isLong
          rows={shown}
          startsAt={open && shown.indexOf(open)}
          open={(line) => change({ span: line.id }, true)}
          isOpen={(line) => line === open}
          fold={isTree ? folding.fold : undefined}
          columns={columnsFor(start, end - start, isTree ? folding : undefined)}
        />
        {open && <SpanDetail key={open.id} trace={id} line={open} traceStart={start} logs={logs} />}
      </div>
    </main>
  );
}

export function Trace({ id, session }: { id: string; session: Session }) {
  usePlace();
  const range = rangeSeen(usualMinutes);
  // Attributes may be large. They are read for the span that is open.
  const { rows, error, isMissing, isBusy } = useRows<Span>(
    `SELECT DISTINCT span_id AS id, parent_span_id AS parent_id, ${beginningOf('span_name')} AS name,
  ${beginningOf('service')} AS service, epoch_us(timestamp) AS start_us, ${durationUs} AS duration_us,
  status IS NOT DISTINCT FROM 'error' AS is_failed, kind IS NOT DISTINCT FROM 'consumer' AS is_consumer
FROM dlog_traces WHERE ${within(range)} AND trace_id = ${literal(id)} AND span_id IS NOT NULL
ORDER BY start_us LIMIT ${spansMax + 1}`,
  );
  if (rows?.length) return <Waterfall id={id} spans={rows} isWidest={hasAllTimes(range)} />;
  return (
    <main aria-busy={isBusy}>
      <div class="line">
        <a href={to('traces')}>Traces</a>
        <h1 class="wraps">{id}</h1>
        {isBusy && <span class="soft">Searching …</span>}
      </div>
      {error && <Refused error={error} topic="dlog_traces" session={session} />}
      {isMissing && <HowToSend title="No traces yet" />}
      {rows && !isBusy && (
        <Empty title={`This trace has no spans ${inWords(range)}`} command="dlog topic describe dlog_traces">
          It may not have been sampled, or its retention period has passed.
        </Empty>
      )}
      {rows && !isBusy && !hasAllTimes(range) && (
        <div>
          <WidenButton />
        </div>
      )}
    </main>
  );
}
