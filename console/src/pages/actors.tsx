/// Lists the actor types, and the node's own actors.
import { type ActorType, readType, type Shard, statusOfAll, typesIn } from '../actors';
import type { PageProps } from '../frame';
import { type Answer, get, settled, useAnswer } from '../node';
import { SearchBox, useSought } from '../parts/SearchBox';
import { Empty, Tabs, Trouble, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { useTopics } from '../records';
import { to, usePlace } from '../route';
import { figure, refreshMs, status, TypePage } from './actor';

type Listed = Answer<ActorType> & { name: string };

interface NodeActor {
  kind: string;
  name: string;
  status: string;
  leader: number | null;
  lag: number | null;
  error: string | null;
}

/// Each type costs three requests.
const typesMax = 30;

const total = (name: string, of: keyof Shard) =>
  figure<Listed>(name, ({ value }) => value?.shards.reduce((sum, shard) => sum + Number(shard[of]), 0));

const typeColumns: Column<Listed>[] = [
  { name: 'Type', width: '1fr', isData: true, order: (row) => row.name, cell: (row) => row.name },
  {
    name: 'Status',
    width: '1fr',
    cell: ({ value, error }) => (value ? status(statusOfAll(value)) : error?.message),
  },
  figure('Shards', (row) => row.value?.shards.length),
  figure('Hosts', (row) => row.value?.hosts),
  total('Lag', 'lag'),
  total('Restarts', 'restarts'),
  total('Dead letters', 'dead_letters'),
];

const nodeColumns: Column<NodeActor>[] = [
  { name: 'Name', width: '1fr', isData: true, order: (row) => row.name, cell: (row) => row.name },
  { name: 'Kind', width: '140px', isMinor: true, order: (row) => row.kind, cell: (row) => row.kind },
  { name: 'Status', width: '110px', order: (row) => row.status, cell: (row) => status(row.status) },
  figure('Leader', (row) => row.leader),
  figure('Lag', (row) => row.lag),
  { name: 'Error', width: '1fr', isMinor: true, cell: (row) => row.error?.slice(0, 300) },
];

function Types({ names }: { names: string[] }) {
  const shown = names.slice(0, typesMax);
  const load = async (signal: AbortSignal) => {
    const all = new Map<string, Answer<ActorType>>();
    for (const name of shown) all.set(name, await settled(readType(name, signal)));
    return all;
  };
  const { value: described } = useAnswer(load, [shown.join()], refreshMs);
  return (
    <>
      {names.length > typesMax && <p class="soft">Only the first {typesMax} types are shown. Filter by name.</p>}
      <Table
        label="Actor types"
        isLong
        rows={shown.map((name) => ({ name, ...described?.get(name) }))}
        open={({ name }) => (location.hash = to('actors', name))}
        columns={typeColumns}
      />
    </>
  );
}

function NodeActors({ matches }: { matches: (name: string) => boolean }) {
  // The node sends a request for each topic, so a large cluster is polled less often.
  const pace = (last?: NodeActor[]) => refreshMs + 10 * (last?.length ?? 0);
  const { value: all = [], error } = useAnswer((signal) => get<NodeActor[]>('v1/node-actors', signal), [], pace);
  if (error) return <Trouble error={error} />;
  const pageOf = ({ kind, name }: NodeActor) =>
    /^(function|trigger)$/.test(kind) ? to('pipelines', `${name}.${kind}`) : to('topics', name.split(':')[0]);
  return (
    <Table
      label="Partitions and views"
      isLong
      rows={all.filter(({ name }) => matches(name))}
      open={(row) => (location.hash = pageOf(row))}
      columns={nodeColumns}
    />
  );
}

export default function Actors(props: PageProps) {
  const { value: topics, error } = useTopics(props);
  const sought = useSought().toLowerCase();
  const tab = usePlace().query.get('tab') === 'node' ? 'node' : '';
  if (!topics) return <Waiting title="Actors" error={error} />;
  const types = typesIn(topics);
  if (types.includes(props.item)) return <TypePage key={props.item} type={props.item} />;
  const matches = (name: string) => name.toLowerCase().includes(sought);
  return (
    <main class="fixed">
      <div class="line">
        <h1>Actors</h1>
        <Tabs name="tab" now={tab} all={{ '': 'Types', node: 'Partitions and views' }} />
      </div>
      {props.item && <p class="wraps">You can see no actor type named {props.item.slice(0, 300)}.</p>}
      {(tab || types.length > 0) && <SearchBox hint="Filter by name" isInstant />}
      {tab ? (
        <NodeActors matches={matches} />
      ) : types.length > 0 ? (
        <Types names={types.filter(matches)} />
      ) : (
        <Empty title="No actor types found" command="dlog actor --help">
          An actor has a mailbox, and a state that SQL can query. Its type appears here when its first host starts.
        </Empty>
      )}
    </main>
  );
}
