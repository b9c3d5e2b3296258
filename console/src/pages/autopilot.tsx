/// The autopilot's view of the nodes, its proposals and problems, and its latest decisions.
import { get, useAnswer } from '../node';
import { Command, Empty, type Level, State, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { bytes, count, moment, plural } from '../text';

interface Decision {
  time: string;
  state: string;
  subject: string;
  change: string;
  reason: string;
}

interface NodeLoad {
  node: number;
  state: string;
  traffic_bytes_per_second: number;
  disk_used: number;
  replicas: number;
}

interface Status {
  autopilot: { mode: string; controller: number; paused: string | null; moves: number };
  nodes: NodeLoad[];
  limits: { client: string; node: number; core: number; share: number }[];
  pending: Decision[];
  decisions: Decision[];
  warnings: string[];
}

const refreshMs = 5000;

const levels: Record<string, Level> = {
  up: 'ok',
  started: 'ok',
  flapping: 'warn',
  down: 'warn',
  blocked: 'warn',
  lost: 'bad',
  failed: 'bad',
};

const stateOf = ({ state }: { state: string }) => <State is={levels[state] ?? 'idle'}>{state}</State>;
const percent = (fraction: number) => `${Math.round(fraction * 100)} %`;

const nodeColumns: Column<NodeLoad>[] = [
  { name: 'Node', width: '80px', cell: (row) => row.node },
  { name: 'State', width: '1fr', cell: stateOf },
  { name: 'Traffic', width: '110px', isNumber: true, cell: (row) => `${bytes(row.traffic_bytes_per_second)}/s` },
  { name: 'Disk', width: '70px', isNumber: true, cell: (row) => percent(row.disk_used) },
  { name: 'Replicas', width: '90px', isNumber: true, isMinor: true, cell: (row) => count(row.replicas) },
];

const Decisions = ({ title, rows }: { title: string; rows: Decision[] }) => (
  <section aria-label={title}>
    <h2>{title}</h2>
    {rows.map((row) => (
      <p class="wraps">
        {stateOf(row)} <strong>{row.subject}</strong>: {row.change}
        <br />
        <span class="soft">
          {moment(new Date(row.time))}: {row.reason}
        </span>
      </p>
    ))}
  </section>
);

export default function Autopilot() {
  const { value: status, error } = useAnswer((signal) => get<Status>('v1/autopilot', signal), [], refreshMs);
  if (!status) return <Waiting title="Autopilot" error={error} />;
  const { autopilot, nodes, limits, pending, decisions, warnings } = status;
  return (
    <main>
      <div class="line">
        <h1>Autopilot</h1>
        <span class="soft">
          Mode {autopilot.mode}, on node {autopilot.controller}, {plural(autopilot.moves, 'move')} in progress
        </span>
      </div>
      {autopilot.paused && <p class="soft wraps">Balancing is paused: {autopilot.paused}.</p>}
      {warnings.map((text) => (
        <State is="warn">{text}</State>
      ))}
      {limits.map(({ client, node, core, share }) => (
        <State is="warn">
          {client} is limited to {percent(share)} of core {core} on node {node}
        </State>
      ))}
      {nodes.length > 0 && <Table label="Nodes" rows={nodes} columns={nodeColumns} />}
      {pending.length > 0 && <Decisions title="Pending" rows={pending} />}
      {pending.length > 0 && autopilot.mode === 'propose' && <Command text="dlog autopilot mode act" />}
      {decisions.length > 0 ? (
        <Decisions title="Latest decisions" rows={[...decisions].reverse()} />
      ) : (
        <Empty title="No decisions yet" command="dlog autopilot mode act">
          The autopilot replaces lost replicas, balances the nodes, and limits clients that crowd out others. By default
          it only proposes.
        </Empty>
      )}
    </main>
  );
}
