/// Reads an actor type (docs/formats/actors.md) with the user's own SQL and Kafka requests. Any writer of its tables
/// chooses their content, so each statement limits its rows and the length of their values.
import { get, type Refusal } from './node';
import type { Level } from './parts/small';
import { momentSeen } from './route';
import type { GroupDetail, Topic, TopicDetail } from './shapes';
import { named, quoted, sql } from './statements';

export interface Shard {
  shard: number;
  /// As in `dlog actor describe`.
  status: string;
  host: string;
  error: string;
  /// In offsets, which include transaction markers.
  lag: number;
  active: number;
  restarts: number;
  dead_letters: number;
}

export interface ActorType {
  shards: Shard[];
  /// Undefined if the user may not describe the hosts' group, and during time travel.
  hosts?: number;
}

export interface ActorRow {
  key: string;
  shard: number;
  /// The row as JSON, truncated.
  json: string;
  error: string | null;
}

type Hosts = GroupDetail & { state: string };

const shardsMax = 128;
export const actorsMax = 200;
export const stateLettersMax = 65_536;

export function typesIn(topics: Topic[]): string[] {
  const tables = new Set(topics.filter(({ model }) => model === 'table').map(({ name }) => name));
  const names = topics.map(({ name }) => name);
  return names.filter((name) => tables.has(`${name}_state`) && tables.has(`${name}_shards`)).sort();
}

async function readHosts(type: string, signal: AbortSignal): Promise<Hosts | undefined> {
  // The history of a group has no members.
  if (momentSeen()) return;
  return get<Hosts>(`v1/groups/${encodeURIComponent(type)}.hosts`, signal).catch((error: Refusal) => {
    if (error.status === 404) return { state: 'Empty', members: [], partitions: [] };
    if (error.status !== 403) throw error;
    return undefined;
  });
}

/// `stored` is the status in the shard's row, which a host that dies cannot update.
function statusOf(type: string, shard: number, stored: unknown, hosts?: Hosts): string {
  if (stored === 'failed') return stored;
  if (!hosts) return 'unknown';
  if (hosts.partitions.some(({ topic, partition, member }) => topic === type && partition === shard && member))
    return stored === 'running' ? stored : 'starting';
  return hosts.members.length === 0 || hosts.state === 'Stable' ? 'unassigned' : 'rebalancing';
}

export async function readType(type: string, signal: AbortSignal): Promise<ActorType> {
  const columns = ['shard', 'next_offset', 'host', 'status', 'error', 'active', 'restarts', 'dead_letters'];
  const list = columns.map((name) => `left(CAST("${name}" AS VARCHAR), 1000) AS "${name}"`);
  const statement = `SELECT ${list} FROM ${named(`${type}_shards`)} WHERE shard BETWEEN 0 AND ${shardsMax - 1} LIMIT ${shardsMax}`;
  const [rows, mailbox, hosts] = await Promise.all([
    sql<Record<string, string | null>>(statement, signal),
    get<TopicDetail>(`v1/topics/${encodeURIComponent(type)}`, signal),
    readHosts(type, signal),
  ]);
  if (mailbox.partitions.some((one) => one.next_offset < 0)) throw new Error(`A mailbox of ${type} is offline.`);
  const shards = mailbox.partitions.slice(0, shardsMax).map(({ partition: shard, first_offset, next_offset }) => {
    const row = rows.find((one) => one.shard === String(shard)) ?? {};
    const number = (name: string) => Number(row[name]) || 0;
    const status = statusOf(type, shard, row.status, hosts);
    return {
      shard,
      status,
      host: row.host ?? '',
      error: row.error ?? '',
      lag: Math.max(0, next_offset - Math.max(first_offset, number('next_offset'))),
      active: status === 'unassigned' ? 0 : number('active'),
      restarts: number('restarts'),
      dead_letters: number('dead_letters'),
    };
  });
  return { shards, hosts: hosts?.members.length };
}

/// Returns the row of `key`, or else the first `actorsMax` rows in no particular order.
export function readActors(type: string, key: string, signal: AbortSignal): Promise<ActorRow[]> {
  // A record in another partition is not the actor's row.
  return sql<ActorRow>(
    `SELECT left(_key, 1024) AS "key", _partition AS shard, left(_error, 1000) AS "error",
       left(dlog_row(_dlog_table, _rest), ${key ? stateLettersMax : 300}) AS "json"
     FROM ${named(`${type}_state`)} AS _dlog_table
     WHERE ${key && `_key = ${quoted(key)} AND`} NOT starts_with(coalesce(_error, ''), 'the key belongs in partition ')
     LIMIT ${key ? 1 : actorsMax}`,
    signal,
  );
}

export function levelOf(status: string): Level {
  if (/^(running|live|ready)$/.test(status)) return 'ok';
  if (/failed|leaderless|broken|invalid/.test(status)) return 'bad';
  return /^(unknown|paused|mirrored)$/.test(status) ? 'idle' : 'warn';
}

/// Returns the status of all shards, or counts those that are not running: "1 failed, 7 unassigned".
export function statusOfAll({ shards }: ActorType): string {
  const all = [...new Set(shards.map(({ status }) => status))].sort();
  if (all.length === 1) return all[0]!;
  const counted = (one: string) => `${shards.filter(({ status }) => status === one).length} ${one}`;
  return all
    .filter((one) => one !== 'running')
    .map(counted)
    .join(', ');
}
