/// Shows federated topics, from the status that each one's member process writes to the topic NAME.status.
import type { PageProps } from '../frame';
import { get, parse, Refusal, useAnswer } from '../node';
import { Empty, State, Trouble, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { useTopics } from '../records';
import { momentSeen, to } from '../route';
import type { RecordPage, Topic } from '../shapes';
import { count, lastWord, moment, span } from '../text';

/// The shapes of `dlog federation status --json`. A vote is a block's hash or 'nil'.
interface Member {
  name: string;
  address: string | null;
  connected: boolean;
  power: number;
  in_last_commit: boolean | null;
  prevote: string | null;
  precommit: string | null;
  balance: number;
  bonded: number;
}

interface Proposal {
  id: number;
  proposer: string;
  changes: Record<string, string>;
  votes: Record<string, boolean>;
  support: number;
  expires: string;
  effective: string | null;
}

interface Evidence {
  member: string;
  height: number;
  round: number;
  type: string;
  values: string[];
  slashed: number;
}

interface Status {
  federation: string;
  consensus: string;
  reported: string;
  member: string | null;
  state: string;
  problems: string[];
  height: number;
  round: number;
  block_time: string | null;
  proposer: string | null;
  end_offset: number;
  total_power: number;
  members: Member[];
  proposals: Proposal[];
  evidence: Evidence[];
  settings: Record<string, string>;
}

/// A member reports every second.
const refreshMs = 1000;
const reportAgeMsMax = 10_000;

function federationsIn(topics: Topic[]): string[] {
  const names = new Set(topics.map(({ name }) => name));
  return [...names].filter((name) => names.has(`${name}.status`) && names.has(`${name}.blocks`)).sort();
}

async function readStatus(topic: string, signal: AbortSignal): Promise<Status> {
  const path = `v1/topics/${encodeURIComponent(topic)}.status/records?from=end&limit=1`;
  const record = (await get<RecordPage>(path, signal)).records.at(-1);
  if (!record) throw new Refusal('No process has reported at this time.', { hint: 'Is dlog federation run running?' });
  const hint = `Use dlog federation status ${lastWord(topic)}`;
  if (record.is_cut) throw new Refusal('The status is too large for the console.', { hint });
  const status = typeof record._value === 'string' && record._value.startsWith('{') ? parse(record._value) : {};
  if (![status.problems, status.members, status.proposals, status.evidence].every(Array.isArray))
    throw new Refusal(`${topic} is not a federated topic.`);
  return status;
}

const text = <Row,>(name: string, cell: (row: Row) => string, width = '1fr'): Column<Row> => ({ name, width, cell });
const figure = <Row,>(name: string, read: (row: Row) => number): Column<Row> => ({
  name,
  width: '96px',
  isNumber: true,
  order: read,
  cell: (row) => count(read(row)),
});
const vote = (value: string | null) => value?.slice(0, 8) ?? '';
const share = (power: number, { total_power }: Status) => `${Math.round((100 * power) / total_power)}%`;

const memberColumns = (status: Status): Column<Member>[] => [
  { ...text('Member', (row) => row.name), isData: true },
  {
    name: 'Link',
    width: '130px',
    cell: (row) => <State is={row.connected ? 'ok' : 'bad'}>{row.connected ? 'connected' : 'disconnected'}</State>,
  },
  text('Power', (row) => `${count(row.power)} (${share(row.power, status)})`),
  text('Last commit', (row) => (row.in_last_commit ? 'signed' : '')),
  { ...text('Prevote', (row) => vote(row.prevote)), isData: true, isMinor: true },
  { ...text('Precommit', (row) => vote(row.precommit)), isData: true, isMinor: true },
  { ...figure('Balance', (row) => row.balance), isMinor: true },
  { ...text('Address', (row) => row.address ?? '', '160px'), isData: true, isMinor: true },
];

const evidenceColumns: Column<Evidence>[] = [
  { ...text('Member', (row) => row.member), isData: true },
  figure('Height', (row) => row.height),
  { ...figure('Round', (row) => row.round), isMinor: true },
  { ...text('Conflict', (row) => `${row.type} for ${row.values.map(vote).join(' and ')}`, '2fr'), isMinor: true },
  figure('Slashed', (row) => row.slashed),
];

/// Members vote on this text, so none of it is cut off.
function ProposalFacts({ proposal, status }: { proposal: Proposal; status: Status }) {
  const votes = Object.entries(proposal.votes).map(([name, isYes]) => `${name} ${isYes ? 'yes' : 'no'}`);
  return (
    <dl class="facts">
      <dt>Proposal {proposal.id}</dt>
      <dd class="data wraps">
        {Object.entries(proposal.changes).map(([name, value]) => (
          <div>{value ? `${name} = ${value}` : `remove ${name}`}</div>
        ))}
      </dd>
      <dt>Votes</dt>
      <dd>
        {votes.join(', ')}: {share(proposal.support, status)} of the power
      </dd>
      <dt>{proposal.effective ? 'Takes effect' : 'Expires'}</dt>
      <dd>{moment(new Date(proposal.effective ?? proposal.expires))}</dd>
    </dl>
  );
}

function Details({ status, nowMs }: { status: Status; nowMs: number }) {
  const ageMs = nowMs - Date.parse(status.reported);
  const stale = ageMs > reportAgeMsMax ? [`The member process has not reported for ${span(1000 * ageMs)}.`] : [];
  const figures = [
    ['Height', count(status.height), status.block_time && moment(new Date(status.block_time))],
    ['Round', count(status.round), status.proposer && `last block by ${status.proposer}`],
    ['Records', count(status.end_offset), status.consensus],
    [status.member ? 'This member' : 'This process', status.member ?? 'observer', stale[0] ? 'silent' : status.state],
  ];
  return (
    <>
      {[...stale, ...status.problems].map((problem) => (
        <Trouble error={new Refusal(problem)} />
      ))}
      <dl class="figures">
        {figures.map(([name, value, beside]) => (
          <div>
            <dt>{name}</dt>
            <dd>
              {value}
              <small>{beside}</small>
            </dd>
          </div>
        ))}
      </dl>
      {status.settings?.rule && <p class="data wraps">Rule: {status.settings.rule}</p>}
      <h2>Members</h2>
      <Table label="Members" rows={status.members} columns={memberColumns(status)} />
      <h2>Proposals</h2>
      {status.proposals.length === 0 && <p class="soft">No proposal is open.</p>}
      {status.proposals.map((proposal) => (
        <ProposalFacts proposal={proposal} status={status} />
      ))}
      <h2>Evidence of misbehaviour</h2>
      {status.evidence.length === 0 ? (
        <p class="soft">No member is known to have signed conflicting votes.</p>
      ) : (
        <Table label="Evidence" rows={status.evidence} columns={evidenceColumns} />
      )}
    </>
  );
}

function Federation({ topic, nowMs }: { topic: string; nowMs: number }) {
  const { value: status, error } = useAnswer(
    (signal) => readStatus(topic, signal),
    [momentSeen()?.getTime()],
    refreshMs,
  );
  return (
    <main aria-busy={!status && !error}>
      <div class="line">
        <h1 class="wraps">{topic}</h1>
        <span class="soft small wraps">{status?.federation}</span>
        <a class="right small" href={to('topics', topic)}>
          Records
        </a>
        <a class="small" href={to('topics', `${topic}.ledger`)}>
          Ledger
        </a>
      </div>
      {error && <Trouble error={error} />}
      {status && <Details status={status} nowMs={nowMs} />}
    </main>
  );
}

export default function Federations(props: PageProps) {
  const { value: topics, error } = useTopics(props);
  if (!topics) return <Waiting title="Federations" error={error} />;
  const names = federationsIn(topics);
  const topic = names.length === 1 ? names[0] : names.find((name) => name === props.item);
  const nowMs = momentSeen()?.getTime() ?? props.cluster?.time_ms ?? Date.now();
  if (topic) return <Federation key={topic} topic={topic} nowMs={nowMs} />;
  return (
    <main>
      <h1>Federations</h1>
      {names.length > 0 ? (
        <Table
          label="Federated topics"
          rows={names}
          open={(name) => (location.hash = to('federations', name))}
          columns={[{ ...text('Topic', (name: string) => name), isData: true }]}
        />
      ) : (
        <Empty title="No federated topics found" command="dlog federation local trades">
          Organisations that distrust each other can share a topic that none of them can rewrite or censor.
        </Empty>
      )}
    </main>
  );
}
