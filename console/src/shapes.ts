/// The API response types (docs/guides/cluster/web-console.md).
/// A number is null if the user may not see it or no node reported it.

export interface Session {
  /// Null for somebody who has not signed in.
  user: string | null;
  ways: string[];
  has_audit: boolean;
  reads_audit: boolean;
}

export interface Cluster {
  time_ms: number;
  /// The node that answers, and the sum of the page that it serves.
  node: number;
  page: string;
  records_in_per_second: number;
  records_out_per_second: number;
  nodes: ClusterNode[];
  topics: Topic[];
  groups: Group[];
  requests: { api: string; per_second: number; p50_ms: number | null; p99_ms: number | null }[];
  problems: Problem[];
  /// Absent without scheduled backups, and null without the privilege to see them.
  backups?: Backups | null;
}

export interface Backups {
  destination: string;
  schedule: string;
  next_run: string | null;
  problem: string | null;
  attempts: { started_at: string; node: number; outcome: string; backup: string | null; error: string | null }[];
}

export interface ClusterNode {
  id: number;
  address: string;
  is_heard: boolean;
  partitions_led: number;
  bytes_in_per_second: number | null;
  bytes_out_per_second: number | null;
  cpu_percent: number | null;
  size_bytes: number | null;
  free_bytes: number | null;
}

export interface Topic {
  name: string;
  model:
    | 'stream'
    | 'table'
    | 'document'
    | 'graph'
    | 'facts'
    | 'view'
    | 'live view'
    | 'live query'
    | 'external'
    | 'location'
    | 'database'
    | 'schema'
    | 'enum'
    | 'domain'
    | 'function';
  partitions: number;
  records: number;
  records_in_per_second: number;
  records_out_per_second: number;
  size_bytes: number | null;
  /// Missing if the topic has no remote segments.
  remote_bytes?: number;
  is_verified: boolean;
  has_columns: boolean;
}

/// As `dlog view describe --json` has it.
export interface View {
  state: 'stored' | 'live' | 'filling' | 'waiting' | 'broken';
  error: string | null;
  refresh: string | null;
  because: string | null;
  lag: number | null;
  errors: number | null;
  late: number | null;
  misfits: number | null;
  missed: number | null;
  query: string;
}

/// The result of an import, or of its dry run.
export interface Imported {
  topic: string;
  created: boolean;
  rows: number;
  rejected: number;
  columns: { name: string; type: string; example: string | null }[];
  warnings: string[];
  /// The first of the rejected rows.
  rejects: { line: number | null; column: string | null; reason: string; record: string | null }[];
}

/// As `dlog topic describe --json` has it. The past has no replicas, and only the topic's own settings.
export interface TopicDetail {
  partitions: {
    partition: number;
    leader: number;
    replicas: number[];
    in_sync: number[];
    first_offset: number;
    next_offset: number;
  }[];
  /// Null unless the topic has partitioning=range.
  ranges: { partition: number; hashes: string; state: string; parents: number[] }[] | null;
  /// Null for a user who may not see them.
  settings: Setting[] | null;
  /// Null unless the topic is tiered, and the user may read it.
  tier: Tier | null;
}

/// The numbers are null until the leaders have read their remote segment lists.
export interface Tier {
  local_bytes: number;
  remote_bytes: number | null;
  remote_segments: number | null;
  lag_bytes: number | null;
  lag_ms: number | null;
  error: string | null;
}

export interface Setting {
  name: string;
  value: string | null;
  source: string;
}

export interface Group {
  id: string;
  state: string;
  members: number;
  lag: number;
  /// Below 0: it catches up.
  lag_per_second: number;
  records_out_per_second: number;
  /// It has not been watched for long enough to say how it goes.
  is_new: boolean;
  falls_behind: boolean;
}

/// As `dlog group describe --json` has it. The past has no members.
export interface GroupDetail {
  type?: string;
  members: { id: string; client_id: string; host: string }[];
  partitions: {
    topic: string;
    partition: number;
    committed: number | null;
    end: number;
    lag: number | null;
    member: string | null;
  }[];
}

/// A warning or error, with a self-contained message.
export interface Problem {
  level: 'warn' | 'bad';
  text: string;
  /// A command that diagnoses or fixes the problem.
  command: string;
}

/// One value for each step; null where the node knows nothing.
export type Curve = (number | null)[];

/// The last minutes, which each node keeps in memory.
export interface Past {
  from_ms: number;
  step_ms: number;
  records_in: Curve;
  records_out: Curve;
  lag: Record<string, Curve>;
}

/// Text, or bytes that are not UTF-8.
export type Bytes = string | { hex: string };

export interface LogRecord {
  _partition: number;
  _offset: number;
  _timestamp: string;
  _key: Bytes | null;
  _value: Bytes | null;
  _headers: Record<string, Bytes | null>;
  value_bytes: number;
  is_cut: boolean;
}

/// A page of a topic, oldest record first.
export interface RecordPage {
  records: LogRecord[];
  /// The cursors at both ends, and the number of offsets beyond each.
  older: string;
  newer: string;
  older_offsets: number;
  newer_offsets: number;
}

/// An event of a topic's stream. The stream begins with the newest records, also after a broken connection.
export interface News {
  /// The records replace those that came before.
  begins: boolean;
  records: LogRecord[];
  passed_over: number;
  /// The search for the newest records goes on while this is not 0.
  unsearched: number;
  silent_partitions: number;
}

/// As `dlog acl list --json` has it.
export interface Rule {
  permission: 'allow' | 'deny';
  principal: string;
  operation: string;
  resource_type: string;
  pattern_type: 'literal' | 'prefixed';
  resource_name: string;
  host: string;
}
