/// Lists and creates topics. `topic.tsx` shows a single topic.
import { useMemo, useState } from 'preact/hooks';
import type { PageProps } from '../frame';
import { get, send, useAnswer } from '../node';
import { Change } from '../parts/Change';
import { ImportButton } from '../parts/Drop';
import { SearchBox, useSought } from '../parts/SearchBox';
import { Empty, Field, State, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { useTopics } from '../records';
import { momentSeen, to } from '../route';
import type { Group, Topic } from '../shapes';
import { bytes, count, lastWord, moment, plural, rough, word } from '../text';
import { TopicPage } from './topic';

const figure = (
  name: string,
  width: string,
  value: (row: Topic) => number | null,
  text = rough,
  isMinor = true,
): Column<Topic> => ({
  name,
  width,
  isMinor,
  isNumber: true,
  order: (row) => value(row) ?? -1,
  cell: (row) => (value(row) === null ? '–' : text(value(row)!)),
});

const columns: Column<Topic>[] = [
  {
    name: 'Topic',
    width: 'minmax(120px, 2fr)',
    order: (row) => row.name,
    cell: (row) => <a href={to('topics', row.name)}>{row.name}</a>,
  },
  { name: 'Kind', width: '90px', isMinor: true, order: (row) => row.model, cell: (row) => row.model },
  {
    name: 'Proofs',
    width: '70px',
    isMinor: true,
    order: (row) => +row.is_verified,
    cell: (row) => (row.is_verified ? 'yes' : <span class="soft">no</span>),
  },
  figure('Partitions', '84px', (row) => row.partitions),
  figure('Records', '76px', (row) => row.records, rough, false),
  figure('Records/s', '96px', (row) => row.records_in_per_second, rough, false),
  figure('Size', '80px', (row) => row.size_bytes, bytes),
];

/// `Size` is the disk usage, which is a small part of a tiered topic. Without tiered topics there is no column.
const remoteColumn = (topics: Topic[]) =>
  topics.some((row) => row.remote_bytes) ? [figure('Remote', '80px', (row) => row.remote_bytes ?? null, bytes)] : [];

/// The node commits how far a live view has read to a group with the view's name. Without such views there is no column.
function lagColumn(topics: Topic[], groups: Group[]): Column<Topic>[] {
  if (!topics.some(({ model }) => model.startsWith('live'))) return [];
  const lags = new Map(groups.map(({ id, lag }) => [id, lag]));
  const lag = ({ name, model }: Topic) => (model.startsWith('live') ? (lags.get(`dlog-view-${name}`) ?? null) : null);
  return [figure('Lag', '64px', lag, rough, false)];
}

function NewTopic({ first, close }: { first: string; close: () => void }) {
  const [name, setName] = useState(first);
  const [partitions, setPartitions] = useState('3');
  const [replicas, setReplicas] = useState('');
  const [isVerified, setVerified] = useState(false);
  const [settings, setSettings] = useState('');
  const config = [
    ...(isVerified ? ['verification=true'] : []),
    ...settings
      .split('\n')
      .map((line) => line.trim())
      .filter(Boolean),
  ];
  const body = {
    name,
    partitions: Number(partitions),
    replication_factor: replicas ? Number(replicas) : undefined,
    config,
  };
  const options = [
    `-p ${word(partitions)}`,
    ...(replicas ? [`-r ${word(replicas)}`] : []),
    ...config.map((one) => `-c ${word(one)}`),
  ];
  return (
    <Change
      title="Create topic"
      command={`dlog topic create ${options.join(' ')} ${lastWord(name || 'NAME')}`}
      check={() => send('POST', 'v1/topics?dry_run=true', body)}
      tell={() => <State is="ok">The topic will be created with {plural(body.partitions, 'partition')}.</State>}
      make={() => send('POST', 'v1/topics', body).then(() => (location.hash = to('topics', name)))}
      verb="Create"
      close={close}
    >
      <Field label="Name" value={name} set={setName} required autofocus autocomplete="off" class="data" />
      <div class="pair">
        <Field label="Partitions" value={partitions} set={setPartitions} type="number" min="1" required />
        <Field
          label="Replication factor"
          value={replicas}
          set={setReplicas}
          type="number"
          min="1"
          placeholder="default"
        />
      </div>
      <label class="line">
        <input type="checkbox" checked={isVerified} onChange={(event) => setVerified(event.currentTarget.checked)} />
        Enable verification (inclusion proofs)
      </label>
      <label class="stack">
        Settings, one per line
        <textarea
          class="data"
          rows={2}
          placeholder="retention.ms=86400000"
          value={settings}
          onInput={(event) => setSettings(event.currentTarget.value)}
        />
      </label>
    </Change>
  );
}

type Dropped = { name: string; reserved_name: string; dropped_ms: number };

/// `visible` is the number of topics: a DROP or UNDROP changes it, and the list is then loaded again.
function DroppedTopics({ visible }: { visible: number }) {
  const { value: dropped } = useAnswer((signal) => get<Dropped[]>('v1/dropped-topics', signal), [visible], 30_000);
  if (!dropped?.length) return null;
  return (
    <details>
      <summary>{plural(dropped.length, 'dropped topic')}</summary>
      <p class="soft small">UNDROP TABLE restores a table until its history period ends.</p>
      <ul style={{ maxHeight: '30vh', overflow: 'auto' }}>
        {dropped.map((one) => (
          <li key={one.reserved_name} title={one.reserved_name}>
            {one.name} <span class="soft">dropped {moment(new Date(one.dropped_ms))}</span>
          </li>
        ))}
      </ul>
    </details>
  );
}

/// Without `groups`, the topics are those of today, and their figures are not those of the moment in view.
function AllTopics({ topics, groups }: { topics: Topic[]; groups?: Group[] }) {
  const sought = useSought();
  const [isCreating, setCreating] = useState(false);
  const found = useMemo(
    () => topics.filter(({ name }) => name.toLowerCase().includes(sought.toLowerCase())),
    [topics, sought],
  );
  return (
    <main class="fixed">
      <div class="line">
        <h1>Topics</h1>
        <span class="soft">
          {found.length === topics.length ? count(found.length) : `${count(found.length)} of ${count(topics.length)}`}
        </span>
        {!momentSeen() && (
          <span class="right line">
            <ImportButton />
            <button type="button" onClick={() => setCreating(true)}>
              New topic …
            </button>
          </span>
        )}
      </div>
      <SearchBox hint="Filter by topic name" isInstant>
        {!groups && (
          <span class="soft small">These are the current topics. Each shows its records as of the selected time.</span>
        )}
      </SearchBox>
      {found.length === 0 ? (
        <Empty
          title={sought ? 'No matching topics' : 'No topics found'}
          command={`dlog topic create -p 3 ${lastWord(sought || 'orders')}`}
        >
          {!momentSeen() && 'Drop a CSV, JSON or Parquet file here to import it, or create an empty topic.'}
        </Empty>
      ) : (
        <Table
          label="Topics"
          isLong
          rows={found}
          open={({ name }) => (location.hash = to('topics', name))}
          columns={groups ? [...columns, ...remoteColumn(topics), ...lagColumn(topics, groups)] : columns.slice(0, 3)}
        />
      )}
      {!momentSeen() && <DroppedTopics visible={topics.length} />}
      {isCreating && <NewTopic first={sought} close={() => setCreating(false)} />}
    </main>
  );
}

export default function Topics(props: PageProps) {
  const { value: topics, error } = useTopics(props);
  // The topic's model selects its first tab, so its page waits for the list too.
  if (props.item && (topics || error))
    return (
      <TopicPage
        key={props.item}
        name={props.item}
        topic={topics?.find(({ name }) => name === props.item)}
        isKnown={!!props.cluster}
      />
    );
  return topics ? (
    <AllTopics topics={topics} groups={props.cluster?.groups} />
  ) : (
    <Waiting title="Topics" error={error} />
  );
}
