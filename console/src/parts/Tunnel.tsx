/// Lists the WireGuard gateways and peers, from the records of their topic (docs/formats/tunnel.md).
import { get, useAnswer } from '../node';
import type { LogRecord, RecordPage } from '../shapes';
import { Command, Trouble } from './small';
import { type Column, Table } from './Table';

export const tunnelTopic = '_dlog_tunnel';
const pageRecords = 300;
const pagesMax = 40;

interface Member {
  name: string;
  public_key: string;
  address: string;
  user?: string;
  endpoint?: string;
  hybrid?: boolean;
}

function memberOf({ _key, _value }: LogRecord): Member | undefined {
  try {
    const member = JSON.parse(_value as string);
    const { version, name, public_key, address, user = '', endpoint = '' } = member;
    const isComplete = [name, public_key, address, user, endpoint].every((field) => typeof field === 'string');
    return version === 2 && isComplete && _key === (endpoint ? name : public_key) ? member : undefined;
  } catch {
    return undefined; // The record is a tombstone, or is not a JSON object.
  }
}

/// Returns null if the topic has too many records. A part of them could include removed peers.
async function readMembers(signal: AbortSignal): Promise<Member[] | null> {
  const latest = new Map<unknown, Member | undefined>();
  let position = 'from=beginning';
  for (let count = 0; count < pagesMax; count++) {
    const page = await get<RecordPage>(`v1/topics/${tunnelTopic}/records?limit=${pageRecords}&${position}`, signal);
    for (const record of page.records) latest.set(record._key, memberOf(record));
    if (page.newer_offsets === 0) return [...latest.values()].filter((member) => !!member);
    position = `after=${encodeURIComponent(page.newer)}`;
  }
  return null;
}

function column(name: string, text: (member: Member) => string, options?: Partial<Column<Member>>): Column<Member> {
  return { name, width: 'minmax(0, 1fr)', order: text, cell: text, ...options };
}

const Members = ({ kind, detail, rows }: { kind: string; detail: string; rows: Member[] }) => (
  <Table
    label={`${kind}s`}
    isLong={rows.length > 20}
    rows={rows.toSorted((a, b) => a.name.localeCompare(b.name))}
    columns={[
      column(kind, ({ name }) => name),
      column(detail, ({ endpoint, user }) => endpoint || user || ''),
      column('Address', ({ address }) => address, { isData: true }),
      column('ML-KEM', ({ hybrid }) => (hybrid ? 'yes' : 'no'), { width: '90px', isMinor: true }),
      column('Public key', ({ public_key }) => public_key, { width: 'minmax(0, 2fr)', isData: true, isMinor: true }),
    ]}
  />
);

export function Tunnel() {
  const { value: members, error } = useAnswer(readMembers, [], 30_000);
  const gateways = members?.filter(({ endpoint }) => endpoint) ?? [];
  const peers = members?.filter(({ endpoint }) => !endpoint) ?? [];
  return (
    <div class="stack">
      <h2>WireGuard tunnel</h2>
      {error && <Trouble error={error} />}
      {members === null && <p class="soft">The list is too long for the console. Use the command line.</p>}
      {gateways.length > 0 && <Members kind="Gateway" detail="Endpoint" rows={gateways} />}
      {peers.length > 0 && <Members kind="Peer" detail="User" rows={peers} />}
      {members && peers.length === 0 && <p class="soft">No peers.</p>}
      <Command text={members && peers.length === 0 ? 'dlog tunnel add laptop --user ann' : 'dlog tunnel list'} />
    </div>
  );
}
