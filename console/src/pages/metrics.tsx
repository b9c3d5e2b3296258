/// Charts PromQL queries. Without a query, the page lists the available metrics.
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import type { PageProps } from '../frame';
import { useAnswer } from '../node';
import { Alerts, useFiring } from '../parts/Alerts';
import { Chart, looks } from '../parts/Chart';
import { QueryBox } from '../parts/QueryBox';
import { Empty, State } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { HowToSend, RangeChoice, Refused } from '../parts/telemetry';
import {
  type Curves,
  firstQueryOf,
  listMetrics,
  type Metric,
  namesMax,
  queryRange,
  rank,
  type Series,
} from '../prometheus';
import { inWords, rangeSeen } from '../range';
import { change, momentSeen, usePlace } from '../route';
import { count, plural, rough } from '../text';

const linesMax = 100;

const figure = (name: string, value: (row: Series) => number, isMinor = false): Column<Series> => ({
  name,
  width: '76px',
  isNumber: true,
  isMinor,
  order: (row) => rank(value(row)),
  cell: (row) => (Math.abs(value(row)) === Infinity ? `${value(row) > 0 ? '+' : '-'}Inf` : rough(value(row))),
});

const seriesColumns: Column<Series>[] = [
  {
    name: 'Series',
    width: 'minmax(0, 1fr)',
    isData: true,
    order: (row) => row.name,
    cell: (row) => <span title={row.id}>{row.name}</span>,
  },
  figure('Min', (row) => row.least, true),
  figure('Max', (row) => row.most, true),
  figure('Last', (row) => row.last),
];

const metricColumns: Column<Metric>[] = [
  { name: 'Metric', width: 'minmax(0, 1fr)', isData: true, order: (row) => row.name, cell: (row) => row.name },
  { name: 'Type', width: '80px', order: (row) => row.type, cell: (row) => row.type },
  {
    name: 'Description',
    width: 'minmax(0, 1fr)',
    isMinor: true,
    cell: (row) => <span title={row.help}>{row.help}</span>,
  },
];

/// The highest series have colours and names, and the others are thin lines. A series that is chosen stands alone.
function Lines({ query, curves: { times, series, shared, hasMore } }: { query: string; curves: Curves }) {
  const id = usePlace().query.get('series');
  const chosen = series.find((row) => row.id === id);
  const [named, others] = useMemo(() => {
    const drawn = (chosen ? [chosen] : series).filter(({ values }) => values.some((value) => value !== null));
    const short = ({ name, values }: Series) => ({ name: name.length > 100 ? `${name.slice(0, 100)}…` : name, values });
    return [drawn.slice(0, looks.length).map(short), drawn.slice(looks.length, linesMax).map(({ values }) => values)];
  }, [series, chosen]);
  return (
    <>
      {named.length > 0 ? (
        <Chart label={query} places={times} series={named} others={others} hasGaps height={260} />
      ) : (
        <p class="soft">No finite values to plot.</p>
      )}
      <p class="soft small wraps">
        {hasMore
          ? `Only the first ${count(series.length)} series are shown: use sum by (…) or topk(10, …).`
          : `${plural(series.length, 'series', 'series')}.`}
        {shared && ` Common labels: ${shared}.`}
        {!chosen && series.length > linesMax && ` The chart shows the top ${linesMax}.`}
        {series.length > 1 && (chosen ? ' Select it again to show all.' : ' Select one to isolate it.')}
      </p>
      <Table
        label="Series"
        isLong
        rows={series}
        open={(row) => change({ series: row === chosen ? '' : row.id }, true)}
        isOpen={(row) => row === chosen}
        columns={seriesColumns}
      />
    </>
  );
}

export default function Metrics({ session }: PageProps) {
  const alerts = useFiring(!momentSeen());
  const query = usePlace().query.get('query') ?? '';
  const range = rangeSeen();
  const [text, setText] = useState(query);
  const [round, setRound] = useState(0);
  useLayoutEffect(() => setText(query), [query]);

  const times = JSON.stringify(range);
  const asked = JSON.stringify([query, times, round]);
  const metrics = useAnswer(
    (signal) => listMetrics(range, signal),
    [times],
    (last) => (last?.length === 0 ? 3000 : 0),
  );
  const names = useMemo(() => metrics.value?.map(({ name }) => name) ?? [], [metrics.value]);
  const answer = useAnswer(
    async (signal) => (query ? { asked, query, curves: await queryRange(query, range, signal) } : undefined),
    [asked],
    (last) => (last && !range.fixed ? 15_000 : 0),
  );
  const error = query ? answer.error : metrics.error;
  const shown = query ? answer.value : undefined;
  const isBusy = !error && (query ? shown?.asked !== asked : !metrics.value);

  const show = (event: Event) => {
    event.preventDefault();
    if (text.trim() === query) setRound(round + 1);
    else change({ query: text.trim(), series: '' });
  };
  return (
    <main>
      <div class="line">
        <h1>Metrics</h1>
        <span class="soft" role="status">
          {isBusy
            ? 'Loading …'
            : !query &&
              names.length > 0 &&
              `${names.length === namesMax ? 'first ' : ''}${plural(names.length, 'metric')}`}
        </span>
        {query && (
          <button type="button" class="plain right" onClick={() => change({ query: '', series: '' })}>
            List all metrics
          </button>
        )}
      </div>
      <Alerts alerts={alerts} />
      <form class="line" onSubmit={show}>
        <QueryBox text={text} setText={setText} names={names} />
        <button type="submit" class="main">
          Show
        </button>
        <RangeChoice range={range} />
      </form>
      {error && <Refused error={error} topic="dlog_metrics" session={session} />}
      {!shown?.curves.hasMore &&
        shown?.curves.warnings.slice(0, 5).map((warning) => <State is="warn">{warning}</State>)}
      {shown && shown.curves.series.length > 0 && <Lines query={shown.query} curves={shown.curves} />}
      {shown?.curves.series.length === 0 && !isBusy && (
        <Empty title={`No matching series ${inWords(range)}`}>
          Check the metric names and labels. A rate needs at least two samples in its range.
        </Empty>
      )}
      {!query && metrics.value?.length === 0 && (
        <HowToSend title={`No metrics ${inWords(range)}`}>
          <p class="soft wraps">
            Prometheus can send samples with <code>remote_write</code> to{' '}
            <code>{new URL('api/v1/write', location.href).href}</code>.
          </p>
        </HowToSend>
      )}
      {!query && !!metrics.value?.length && (
        <Table
          label="Metrics"
          isLong
          rows={metrics.value}
          open={(metric) => change({ query: firstQueryOf(metric) })}
          columns={metricColumns}
        />
      )}
    </main>
  );
}
