/// An actor type's page: its shards, its actors with their state and history, and its dead letters.
import { useState } from 'preact/hooks';
import {
  type ActorRow,
  actorsMax,
  levelOf,
  readActors,
  readType,
  type Shard,
  stateLettersMax,
  statusOfAll,
} from '../actors';
import { send, useAnswer } from '../node';
import { Change } from '../parts/Change';
import { SearchBox, useSought } from '../parts/SearchBox';
import { Command, Json, State, Tabs, Trouble } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { type Found, shown, useRecords } from '../records';
import { change, momentSeen, to, usePlace } from '../route';
import type { Bytes, LogRecord } from '../shapes';
import { count, lastWord, moment, plural, rough, word } from '../text';

interface Replayed {
  replayed: number;
  left: number;
  reasons: string[];
  error: string | null;
}

export const refreshMs = 5000;

export const status = (text: string) => <State is={levelOf(text)}>{text}</State>;

export const figure = <Row,>(name: string, read: (row: Row) => number | null | undefined): Column<Row> => ({
  name,
  width: '96px',
  isNumber: true,
  isMinor: true,
  order: (row) => read(row) ?? -1,
  cell: (row) => (typeof read(row) === 'number' ? count(read(row)!) : ''),
});

const excerpt = (bytes?: Bytes | null) => (bytes ? shown(bytes).slice(0, 300) : '');

/// A column of text from records.
const data = <Row,>(name: string, width: string, read: (row: Row) => Bytes | null | undefined, isMinor = false) => ({
  name,
  width,
  isMinor,
  isData: true,
  cell: (row: Row) => <span title={excerpt(read(row))}>{excerpt(read(row))}</span>,
});

const time = data<LogRecord>('Time', '190px', (row) => moment(new Date(row._timestamp)), true);

const shardColumns: Column<Shard>[] = [
  { ...figure<Shard>('Shard', (row) => row.shard), width: '56px', isMinor: false },
  { name: 'Status', width: '110px', order: (row) => row.status, cell: (row) => status(row.status) },
  { ...data<Shard>('Last host', '1fr', (row) => row.host), order: (row) => row.host },
  figure('Lag', (row) => row.lag),
  figure('Active', (row) => row.active),
  figure('Restarts', (row) => row.restarts),
  figure('Dead letters', (row) => row.dead_letters),
  data('Error', '2fr', (row) => row.error, true),
];

const actorColumns: Column<ActorRow>[] = [
  { ...data<ActorRow>('Key', '1fr', (row) => row.key), order: (row) => row.key },
  figure('Shard', (row) => row.shard),
  data('State', '4fr', (row) => row.error ?? row.json),
];

const historyColumns: Column<LogRecord>[] = [
  time,
  figure('Offset', (row) => row._offset),
  data('State', '1fr', (row) => row._value ?? 'deleted'),
];

const letterColumns: Column<LogRecord>[] = [
  time,
  data('Actor', '1fr', (row) => row._key),
  data('Code', '140px', (row) => row._headers['actor-error-code'], true),
  data('Reason', '2fr', (row) => row._headers['actor-error']),
  data('Message', '2fr', (row) => row._value, true),
];

const Progress = ({ found: { error, unsearched, silentPartitions } }: { found: Found }) => (
  <>
    {error && <Trouble error={error} />}
    {unsearched > 0 && <State is="warn">searching, {rough(unsearched)} older records left</State>}
    {silentPartitions > 0 && <State is="warn">{plural(silentPartitions, 'partition')} not responding</State>}
  </>
);

function History({ type, name, shard }: { type: string; name: string; shard?: number }) {
  const query = { find: `key:${name}`, ...(shard !== undefined && { partition: String(shard) }) };
  const found = useRecords(`${type}_state`, query);
  // A host rewrites the row even if a handler has changed nothing.
  const isChange = (one: LogRecord, i: number, all: LogRecord[]) => one.is_cut || one._value !== all[i + 1]?._value;
  return (
    <>
      <div class="line">
        <h2>History, newest first</h2>
        <a class="right small" href={to('topics', `${type}_state`, { tab: 'records', ...query })}>
          All records
        </a>
      </div>
      <Progress found={found} />
      <Table label="History" isLong rows={found.records?.filter(isChange) ?? []} columns={historyColumns} />
    </>
  );
}

/// Lists the actors, or shows the one whose key is `name`.
function States({ type, name }: { type: string; name: string }) {
  const { value: rows, error } = useAnswer((signal) => readActors(type, name, signal), [], name ? refreshMs : 0);
  if (!rows) return error ? <Trouble error={error} /> : null;
  if (!name) {
    return (
      <>
        {rows.length === actorsMax && <p class="soft">Only {actorsMax} actors are shown. Search for another's key.</p>}
        <Table label="Actors" isLong rows={rows} columns={actorColumns} open={({ key }) => change({ find: key })} />
      </>
    );
  }
  const [row] = rows;
  return (
    <>
      <h2>{row ? `State, in shard ${row.shard}` : 'This actor has no state'}</h2>
      {row?.error && <State is="bad">The row is invalid: {row.error}</State>}
      {row?.json && <Json text={row.json} />}
      {(row?.json?.length ?? 0) >= stateLettersMax && (
        <State is="warn">The state is truncated. This command prints it.</State>
      )}
      <Command
        text={`dlog actor describe ${/^-/.test(type) ? `-- ${type} ${word(name)}` : `${type} ${lastWord(name)}`}`}
      />
      <History type={type} name={name} shard={row?.shard} />
    </>
  );
}

function Letters({ type }: { type: string }) {
  const found = useRecords(`${type}.dead`, {});
  return (
    <>
      <Progress found={found} />
      {found.records?.length === 0 && !found.unsearched && <p class="soft">There are no dead letters.</p>}
      <Table
        label="Dead letters"
        isLong
        rows={found.records ?? []}
        columns={letterColumns}
        open={({ _key }) =>
          (location.hash = to('topics', `${type}.dead`, typeof _key === 'string' ? { find: `key:${_key}` } : {}))
        }
      />
    </>
  );
}

function DeadLetters({ type }: { type: string }) {
  const [isAsking, setAsking] = useState(false);
  const [results, setResults] = useState<Replayed[]>([]);
  const [last] = results;
  const replay = () => send<Replayed>('POST', `v1/actors/${encodeURIComponent(type)}/replay`);
  return (
    <>
      <div class="line">
        {!momentSeen() && (
          <button type="button" onClick={() => setAsking(true)}>
            Replay all …
          </button>
        )}
        <span role="status">{last && `Replayed ${plural(last.replayed, 'dead letter')}, and left ${last.left}.`}</span>
      </div>
      {last?.error && <State is="warn">The replay is incomplete: {last.error}. Replay again to continue.</State>}
      {!!last?.left && <pre class="json">{last.reasons.join('\n')}</pre>}
      {/* A stream does not report deletions, so each replay starts a new one. */}
      <Letters key={results.length} type={type} />
      {isAsking && (
        <Change
          title={`Replay the dead letters of ${type}`}
          command={`dlog actor replay ${lastWord(type)}`}
          make={async () => setResults([await replay(), ...results])}
          verb="Replay"
          close={() => setAsking(false)}
        >
          <p class="soft">Each dead letter moves to the mailbox exactly once. A replayed request gets no reply.</p>
        </Change>
      )}
    </>
  );
}

export function TypePage({ type }: { type: string }) {
  const tabs = { '': 'Shards', actors: 'Actors', dead: 'Dead letters' };
  const given = usePlace().query.get('tab') ?? '';
  const tab = Object.hasOwn(tabs, given) ? given : '';
  const name = useSought();
  const { value: described, error } = useAnswer((signal) => readType(type, signal), [], refreshMs);
  return (
    <main class="fixed">
      <div class="line">
        <h1 class="wraps">{type}</h1>
        <Tabs name="tab" now={tab} all={tabs} />
        {described && status(statusOfAll(described))}
        {described?.hosts !== undefined && <span class="soft">{plural(described.hosts, 'host')}</span>}
        <a class="right small" href={to('topics', type)}>
          Mailbox
        </a>
      </div>
      {!tab && error && <Trouble error={error} />}
      {!tab && described && <Table label="Shards" isLong rows={described.shards} columns={shardColumns} />}
      {tab === 'actors' && <SearchBox hint="An actor's exact key" />}
      {tab === 'actors' && <States key={name} type={type} name={name} />}
      {tab === 'dead' && <DeadLetters type={type} />}
    </main>
  );
}
