/// The compliance report, which includes the state of encryption and of retention locks.
import { get, useAnswer } from '../node';
import { Command, State, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';

interface Result {
  control: string;
  clause: string;
  /// Empty if the control is met.
  finding: string;
}

interface Report {
  frameworks: { title: string; results: Result[] }[];
}

const columns: Column<Result>[] = [
  {
    name: 'Result',
    width: '90px',
    cell: (row) => (row.finding ? <State is="bad">Fail</State> : <State is="ok">Pass</State>),
  },
  { name: 'Control', width: '170px', cell: (row) => row.control },
  { name: 'Clause', width: '170px', isMinor: true, cell: (row) => row.clause },
  { name: 'Finding', width: '1fr', cell: (row) => <span title={row.finding}>{row.finding}</span> },
];

export default function Compliance() {
  const { value, error } = useAnswer((signal) => get<Report>('v1/compliance', signal), []);
  if (!value) return <Waiting title="Compliance" error={error} />;
  return (
    <main>
      <h1>Compliance</h1>
      <p>This report checks technical settings only. It is not a certification or legal advice.</p>
      {value.frameworks.map(({ title, results }) => (
        <section key={title}>
          <h2>{title}</h2>
          <Table label={title} rows={results} columns={columns} />
        </section>
      ))}
      <Command text="dlog compliance report" />
    </main>
  );
}
