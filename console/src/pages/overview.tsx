/// The overview: cluster health, throughput, consumer lag and recent changes.
import { changeMark, type Deed, Sentence } from '../deeds';
import type { PageProps } from '../frame';
import { Alerts, useFiring } from '../parts/Alerts';
import { NoAudit } from '../parts/NoAudit';
import { byLag, groupColumns } from '../parts/Outlook';
import { PastChart, usePast } from '../parts/PastChart';
import { Command, State, Trouble, Waiting } from '../parts/small';
import { Table } from '../parts/Table';
import { shown, useRecords } from '../records';
import { momentSeen, to } from '../route';
import type { Backups, Cluster, ClusterNode } from '../shapes';
import { bytes, moment, plural, rough, span } from '../text';

const rowsMax = 6;

/// Summarizes the cluster's health in one line, such as "Healthy, 1 warning".
function verdict({ nodes, problems }: Cluster, alerts: { isCritical: boolean }[]): string {
  const critical =
    problems.filter(({ level }) => level === 'bad').length + alerts.filter((one) => one.isCritical).length;
  const warnings = problems.length + alerts.length - critical;
  const lost = nodes.filter((node) => !node.is_heard).length;
  const parts = [
    lost || critical ? 'Degraded' : 'Healthy',
    lost ? `${lost} of ${plural(nodes.length, 'node')} unreachable` : nodes.length > 1 && `${nodes.length} nodes up`,
    critical && plural(critical, 'critical issue'),
    warnings && plural(warnings, 'warning'),
  ];
  return parts.filter(Boolean).join(', ');
}

function Figures({
  cluster: { nodes, requests, records_in_per_second, records_out_per_second },
}: {
  cluster: Cluster;
}) {
  /// The sum over the nodes, or nothing if none has reported a value.
  const all = (value: (node: ClusterNode) => number | null, after = '') =>
    nodes.some((node) => value(node) !== null) &&
    bytes(nodes.reduce((sum, node) => sum + (value(node) ?? 0), 0)) + after;
  const { p50_ms, p99_ms } = requests.find(({ api }) => api === 'Produce') ?? {};
  const figures = [
    ['Records produced/s', rough(records_in_per_second), all((node) => node.bytes_in_per_second, '/s')],
    [
      'Records consumed/s',
      rough(records_out_per_second),
      all((node) => node.bytes_out_per_second, '/s to all consumers'),
    ],
    ['Write latency, p99', p99_ms && span(p99_ms * 1000), p50_ms && `median ${span(p50_ms * 1000)}`],
    ['Disk usage', all((node) => node.size_bytes), all((node) => node.free_bytes, ' free')],
  ];
  return (
    <dl class="figures">
      {figures.map(([name, figure, beside]) => (
        <div>
          <dt>{name}</dt>
          <dd>
            {figure || '–'}
            <small>{beside || ''}</small>
          </dd>
        </div>
      ))}
    </dl>
  );
}

/// The audit is read as records, so the first screen starts no SQL engine.
function Changes({ now_ms }: { now_ms: number }) {
  const { records, error } = useRecords('__audit', { find: changeMark, limit: `${rowsMax}` });
  if (error && !records) return <Trouble error={error} />;
  const whole = (records ?? []).filter(({ is_cut }) => !is_cut).slice(0, rowsMax);
  const ago = ({ time }: Deed) =>
    now_ms - Date.parse(time) < 60_000 ? 'just now' : `${span((now_ms - Date.parse(time)) * 1000)} ago`;
  return (
    <Table<Deed>
      label="Changes"
      rows={whole.map(({ _value }) => JSON.parse(shown(_value!)))}
      columns={[
        {
          name: 'Time',
          width: '76px',
          cell: (deed) => (
            <time class="soft" title={moment(new Date(deed.time))}>
              {ago(deed)}
            </time>
          ),
        },
        { name: 'Event', width: 'minmax(0, 1fr)', cell: (deed) => <Sentence deed={deed} /> },
      ]}
    />
  );
}

const Nodes = ({ nodes }: { nodes: ClusterNode[] }) => (
  <Table
    label="Nodes"
    rows={nodes}
    columns={[
      {
        name: 'Node',
        width: 'minmax(0, 1fr)',
        cell: (node) => (
          <State is={node.is_heard ? 'ok' : 'bad'}>
            {node.id} {node.is_heard ? <span class="soft">{node.address}</span> : 'unreachable'}
          </State>
        ),
      },
      { name: 'Leaders', width: '60px', isNumber: true, cell: (node) => rough(node.partitions_led) },
      {
        name: 'CPU',
        width: '48px',
        isNumber: true,
        cell: ({ cpu_percent: cpu }) => (cpu === null ? '–' : `${Math.round(cpu)} %`),
      },
      {
        name: 'Free',
        width: '64px',
        isNumber: true,
        cell: ({ free_bytes: free }) => (free === null ? '–' : bytes(free)),
      },
    ]}
  />
);

const ScheduledBackups = ({ backups }: { backups: Backups }) => (
  <div class="stack">
    <h2>Scheduled backups</h2>
    <p class="soft">
      Schedule {backups.schedule}, to {backups.destination}.
      {backups.next_run && ` Next run at ${moment(new Date(backups.next_run))}.`}
    </p>
    {backups.problem && <p>{backups.problem}</p>}
    <Table
      label="Scheduled backups"
      rows={backups.attempts.slice(0, rowsMax)}
      columns={[
        { name: 'Started', width: 'minmax(0, 1fr)', cell: (one) => moment(new Date(one.started_at)) },
        { name: 'Node', width: '48px', isNumber: true, cell: (one) => `${one.node}` },
        {
          name: 'Outcome',
          width: '112px',
          cell: ({ outcome, error }) => (
            <State is={outcome === 'running' ? 'idle' : outcome !== 'succeeded' ? 'bad' : error ? 'warn' : 'ok'}>
              {outcome}
            </State>
          ),
        },
      ]}
    />
  </div>
);

export default function Overview({ cluster, trouble, session }: PageProps) {
  const past = usePast();
  const alerts = useFiring(!momentSeen() && !!cluster?.topics.some(({ name }) => name === 'dlog_metrics'));
  if (!cluster) return <Waiting title="Overview" error={trouble} />;
  const { groups, problems, topics } = cluster;
  return (
    <main>
      <h1>{trouble ? 'Data is out of date' : verdict(cluster, alerts)}</h1>
      {problems.length > 0 && (
        <ul class="problems">
          {problems.map(({ level, text, command }) => (
            <li>
              <State is={level}>{level === 'bad' ? 'Critical' : 'Warning'}</State>
              <span>{text}</span>
              <Command text={command} />
            </li>
          ))}
        </ul>
      )}
      <Alerts alerts={alerts} />
      {topics.length === 0 && !momentSeen() && (
        <div class="line">
          <p>
            No topics found. <a href={to('topics')}>Create one</a>, or produce a record:
          </p>
          <Command text="echo hello | dlog produce greetings" />
        </div>
      )}
      <Figures cluster={cluster} />
      <div class="sides">
        <div class="stack">
          <h2>Records per second</h2>
          <PastChart
            label="Records per second"
            past={past}
            height={190}
            series={[
              { name: 'produced', values: past?.records_in ?? [] },
              { name: 'consumed by groups', values: past?.records_out ?? [] },
            ]}
          />
        </div>
        <div class="stack">
          <div class="line">
            <h2>Audit log</h2>
            <a class="right small" href={to('audit')}>
              All events
            </a>
          </div>
          {session.has_audit && session.reads_audit ? (
            <Changes now_ms={cluster.time_ms} />
          ) : (
            <NoAudit session={session} />
          )}
        </div>
        <div class="stack">
          <div class="line">
            <h2>Consumer group lag</h2>
            <a class="right small" href={to('groups')}>
              All groups
            </a>
          </div>
          {groups.length === 0 ? (
            <p class="soft">No consumer groups found.</p>
          ) : (
            <Table
              label="Consumer group lag"
              columns={groupColumns(past)}
              rows={byLag(groups).slice(0, rowsMax)}
              open={({ id }) => (location.hash = to('groups', id))}
            />
          )}
        </div>
        <div class="stack">
          <h2>Nodes</h2>
          <Nodes nodes={cluster.nodes} />
        </div>
        {cluster.backups && !momentSeen() && <ScheduledBackups backups={cluster.backups} />}
      </div>
    </main>
  );
}
