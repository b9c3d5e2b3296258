/// A consumer group's committed offsets, and the dialog that resets them.
import { useState } from 'preact/hooks';
import { get, send, useAnswer } from '../node';
import { momentSeen, to } from '../route';
import type { GroupDetail } from '../shapes';
import { count, lastWord, plural, word } from '../text';
import { anHourAgo, PartitionSelect, TimeInput } from './Browse';
import { Change } from './Change';
import { Command, Select, State, Trouble } from './small';
import { type Column, Table } from './Table';

const groupPath = (id: string) => `v1/groups/${encodeURIComponent(id)}`;

/// An offset is shown with all its digits, also one that JavaScript would round.
const exact = (offset: number | string | null) => (offset === null ? '–' : BigInt(offset).toLocaleString('en'));

interface Move {
  topic: string;
  partition: number;
  from: number | string | null;
  to: number | string;
}

const distance = ({ from, to: target }: Move) => (from === null ? 0 : Number(BigInt(target) - BigInt(from)));

/// A long name is cut before its partition number is.
const placeOf = ({ topic, partition }: Pick<Move, 'topic' | 'partition'>) => (
  <span class="place">
    <span>{topic}</span>:{partition}
  </span>
);

function Preview({ offsets }: { offsets: Move[] }) {
  const sum = (sign: number) => offsets.reduce((sofar, move) => sofar + Math.max(sign * distance(move), 0), 0);
  const [again, skipped] = [sum(-1), sum(1)];
  const change = (move: Move) => (move.from === null ? 'new' : (distance(move) > 0 ? '+' : '') + count(distance(move)));
  return (
    <div class="stack">
      <Table
        label="New offsets"
        isLong={offsets.length > 6}
        rows={offsets}
        columns={[
          { name: 'Partition', width: 'minmax(0, 2fr)', isData: true, cell: placeOf },
          { name: 'From', width: 'minmax(0, 1fr)', isNumber: true, cell: (row) => exact(row.from) },
          { name: 'To', width: 'minmax(0, 1fr)', isNumber: true, cell: (row) => <strong>{exact(row.to)}</strong> },
          { name: 'Change', width: 'minmax(0, 1fr)', isNumber: true, isMinor: true, cell: change },
        ]}
      />
      {again > 0 && <State is="warn">Up to {plural(again, 'record')} will be consumed again.</State>}
      {skipped > 0 && <State is="warn">Up to {plural(skipped, 'record')} will be skipped.</State>}
    </div>
  );
}

const positions = {
  earliest: 'Earliest',
  latest: 'Latest',
  time: 'A time (UTC)',
  offset: 'An offset',
  shift: 'Shift by',
};

function Reset({ id, rows, close }: { id: string; rows: GroupDetail['partitions']; close: () => void }) {
  const topics = [...new Set(rows.map((row) => row.topic))];
  const [topic, setTopic] = useState(topics.length === 1 ? topics[0]! : '');
  const [partition, setPartition] = useState('');
  const [kind, setKind] = useState('earliest');
  const [typed, setTyped] = useState<Record<string, string>>({ time: anHourAgo(), offset: '0', shift: '-10' });
  const value = typed[kind] ?? kind;
  const type = (text: string) => setTyped({ ...typed, [kind]: text });
  const changeTopic = (name: string) => {
    setTopic(name);
    setPartition('');
  };
  const option = kind === 'shift' ? 'shift' : 'to';
  const target = { [option]: value, ...(topic && { topic }), ...(partition && { partition }) };
  const scope = topic && ` --topic ${word(topic + (partition && `:${partition}`))}`;
  return (
    <Change<{ offsets: Move[] }>
      title={`Reset offsets of ${id.slice(0, 100)}`}
      command={`dlog group reset --${option}=${word(value)}${scope} ${lastWord(id)}`}
      check={() => send('PATCH', `${groupPath(id)}?dry_run=true`, target)}
      tell={({ offsets }) => <Preview offsets={offsets} />}
      make={({ offsets }) => send('PATCH', groupPath(id), { offsets })}
      verb="Reset offsets"
      close={close}
    >
      <div class="pair">
        <Select
          label="Topic"
          value={topic}
          set={changeTopic}
          options={topics.length > 1 ? [['', 'All topics'], ...topics] : topics}
          isLabelled
        />
        <PartitionSelect
          count={rows.reduce((most, row) => (row.topic === topic ? Math.max(most, row.partition + 1) : most), 0)}
          none="All partitions"
          value={partition}
          set={setPartition}
          isLabelled
        />
        <Select label="Reset to" value={kind} set={setKind} options={Object.entries(positions)} isLabelled autofocus />
        <div class="stack bottom">
          {kind === 'time' && <TimeInput value={value} set={type} />}
          {(kind === 'offset' || kind === 'shift') && (
            <input
              aria-label={kind === 'shift' ? 'Number of offsets' : 'Offset'}
              class="data"
              pattern={kind === 'shift' ? '-?\\d{1,18}' : '\\d{1,18}'}
              required
              value={value}
              onInput={(event) => type(event.currentTarget.value)}
            />
          )}
        </div>
      </div>
    </Change>
  );
}

function Partitions({ partitions, members }: GroupDetail) {
  type Row = (typeof partitions)[number];
  const reader = (row: Row) => {
    const member = members.find(({ id }) => id === row.member);
    return member ? (
      <span title={`${member.id} at ${member.host}`}>{`${member.client_id} ${member.host.replace('/', '')}`}</span>
    ) : (
      <State is="idle">none</State>
    );
  };
  const next = ({ topic, partition, committed }: Row) =>
    to('topics', topic, { tab: 'records', partition: `${partition}`, from: `${committed ?? ''}` });
  const columns: Column<Row>[] = [
    {
      name: 'Partition',
      width: 'minmax(72px, 3fr)',
      isData: true,
      cell: (row) => (
        <a href={next(row)} title="Show the records that the group reads next">
          {placeOf(row)}
        </a>
      ),
    },
    { name: 'Committed', width: '76px', isNumber: true, cell: (row) => exact(row.committed) },
    { name: 'Lag', width: '64px', isNumber: true, order: (row) => row.lag ?? -1, cell: (row) => exact(row.lag) },
  ];
  // The node's history has no members.
  if (!momentSeen()) columns.push({ name: 'Consumer', width: 'minmax(62px, 2fr)', cell: reader });
  return <Table label="Partitions" isLong={partitions.length > 20} rows={partitions} columns={columns} />;
}

/// With `topic`, only the offsets in that topic are shown and reset.
export function GroupOffsets({ id, topic }: { id: string; topic?: string }) {
  const [isResetting, setResetting] = useState(false);
  const { value: detail, error } = useAnswer((signal) => get<GroupDetail>(groupPath(id), signal), [isResetting], 2000);
  if (!detail) return error ? <Trouble error={error} /> : null;
  const rows = detail.partitions.filter((row) => !topic || row.topic === topic);
  const isActive = detail.members.length > 0;
  return (
    <>
      <Partitions partitions={rows} members={detail.members} />
      {detail.type === 'share' && (
        <span class="soft small">
          This share group has {plural(detail.members.length, 'member')}, and several may read one partition. The lag
          counts from the oldest unfinished record.
        </span>
      )}
      {detail.type === 'streams' && <span class="soft small">This is the group of a Kafka Streams application.</span>}
      {id.startsWith('dlog-view-') ? (
        <span class="soft small">These offsets only report a live view’s progress.</span>
      ) : (
        !momentSeen() &&
        rows.length > 0 && (
          <div class="line">
            <button type="button" aria-disabled={isActive} onClick={() => setResetting(!isActive)}>
              Reset offsets …
            </button>
            {isActive && <span class="soft small">The group is active. Stop its consumers first.</span>}
          </div>
        )
      )}
      <Command text={`dlog group describe ${lastWord(id)}`} />
      {isResetting && <Reset id={id} rows={rows} close={() => setResetting(false)} />}
    </>
  );
}
