/// The usage and limits of all tenants, or of the user's own.
import { get, useAnswer } from '../node';
import { Command, Empty, State, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { bytes, count, span } from '../text';

interface Tenant {
  name: string;
  usage: Record<string, { amount: number; limit: number | null }>;
}

const refreshMs = 5000;
const warningFraction = 0.9;

function figure(name: string, key: string, text = count, isMinor = true): Column<Tenant> {
  const cell = (row: Tenant) => {
    const { amount, limit } = row.usage[key]!;
    if (limit === null) return text(amount);
    const shown = `${text(amount)} of ${text(limit)}`;
    return amount <= limit * warningFraction ? shown : <State is={amount < limit ? 'warn' : 'bad'}>{shown}</State>;
  };
  return { name, width: isMinor ? '115px' : '180px', isNumber: true, isMinor, cell };
}

const columns: Column<Tenant>[] = [
  { name: 'Tenant', width: '1fr', cell: (row) => row.name },
  figure('Disk', 'disk.bytes', bytes, false),
  figure('Topics', 'topics'),
  figure('Partitions', 'partitions'),
  figure('Views', 'views'),
  figure('Connections', 'connections'),
  figure('SQL CPU', 'sql.cpu.ms', (ms) => span(ms * 1000)),
];

export default function Tenants() {
  const { value, error } = useAnswer((signal) => get<{ tenants: Tenant[] }>('v1/tenants', signal), [], refreshMs);
  if (!value) return <Waiting title="Tenants" error={error} />;
  return (
    <main>
      <h1>Tenants</h1>
      {value.tenants.length > 0 ? (
        <>
          <Table label="Tenants" rows={value.tenants} columns={columns} />
          <Command text={`dlog tenant describe ${value.tenants[0]!.name}`} />
        </>
      ) : (
        <Empty title="No tenants that you administer" command="dlog tenant create acme">
          A tenant has its own database, topics, users and limits.
        </Empty>
      )}
    </main>
  );
}
