/// Lists the statements running on this node, and lets the user cancel them.
import { useState } from 'preact/hooks';
import type { PageProps } from '../frame';
import { type Refusal, useAnswer } from '../node';
import { Command, Empty, Json, State, Trouble } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { momentSeen } from '../route';
import { sql } from '../statements';
import { plural, span } from '../text';

interface Activity {
  pid: number;
  usename: string;
  client_addr: string | null;
  application_name: string;
  state: string;
  query: string;
  took_ms: number;
  /// Null unless it waits for a lock. Empty if no session holds that lock.
  blockers: string | null;
}

/// The page's own statement is left out by a mark that nobody else knows.
const mark = `console ${Math.random()}`;
/// Sessions that rest in a transaction are there too: they may hold locks.
const statement = `SELECT pid, usename, client_addr, application_name, state, query,
  greatest(epoch_ms(now()) - epoch_ms(query_start), 0) AS took_ms,
  CASE WHEN wait_event_type = 'Lock' THEN coalesce(array_to_string(pg_blocking_pids(pid), ', '), '') END AS blockers
FROM pg_stat_activity WHERE state <> 'idle' AND NOT contains(query, '${mark}') ORDER BY query_start`;

function Status({ state, query, blockers }: Activity) {
  if (state !== 'active') return <State is="idle">{state}</State>;
  return (
    <>
      {blockers !== null && <State is="warn">waits for {blockers ? `session ${blockers}` : 'a lock'}:</State>} {query}
    </>
  );
}

function Sessions({ node }: { node?: number }) {
  const [round, setRound] = useState(0);
  const [open, setOpen] = useState<number>();
  const [refused, setRefused] = useState<Refusal>();
  const { value: rows, error } = useAnswer((signal) => sql<Activity>(statement, signal), [round], 2000);
  const end = async ({ pid, state }: Activity) => {
    setRefused(undefined);
    await sql(`SELECT pg_${state === 'active' ? 'cancel' : 'terminate'}_backend(${pid})`).catch(setRefused);
    setRound(round + 1);
  };
  const columns: Column<Activity>[] = [
    {
      name: 'Elapsed',
      width: '60px',
      isNumber: true,
      order: (row) => row.took_ms,
      cell: (row) => span(row.took_ms * 1000),
    },
    { name: 'Session', width: '76px', isNumber: true, order: (row) => row.pid, cell: (row) => row.pid },
    { name: 'User', width: '110px', isMinor: true, order: (row) => row.usename, cell: (row) => row.usename },
    {
      name: 'Client',
      width: '140px',
      isMinor: true,
      cell: (row) => `${row.application_name} ${row.client_addr ?? ''}`,
    },
    {
      name: 'Statement',
      width: 'minmax(0, 1fr)',
      isData: true,
      cell: (row) => <Status {...row} />,
    },
    {
      name: 'Action',
      width: '84px',
      cell: (row) => (
        <button
          type="button"
          class="small-button"
          onClick={(event) => {
            event.stopPropagation();
            end(row);
          }}
        >
          {row.state === 'active' ? 'Cancel' : 'Disconnect'}
        </button>
      ),
    },
  ];
  const chosen = rows?.find(({ pid }) => pid === open);
  return (
    <>
      <p class="soft">
        {rows && `${plural(rows.length, 'statement')} on node ${node ?? ''}. `}Other users’ statements are shown only
        with the alter privilege on the cluster.
      </p>
      {(refused ?? error) && <Trouble error={(refused ?? error)!} />}
      {rows?.length === 0 && <Empty title="No running statements" />}
      {!!rows?.length && (
        <div class={`split fill ${chosen ? 'open' : ''}`}>
          <Table
            label="Statements"
            isLong
            rows={rows}
            columns={columns}
            open={({ pid }) => setOpen(pid === open ? undefined : pid)}
            isOpen={({ pid }) => pid === open}
          />
          {chosen && (
            <section class="detail" aria-label="Statement" tabIndex={0}>
              <h2>Session {chosen.pid}</h2>
              <Json text={chosen.query} />
            </section>
          )}
        </div>
      )}
      <Command text={'dlog sql -c "SELECT * FROM pg_stat_activity"'} />
    </>
  );
}

export default function Running({ cluster }: PageProps) {
  return (
    <main class="fixed">
      <h1>Activity</h1>
      {momentSeen() ? (
        <Empty title="Not available with time travel">The node keeps no history of statements.</Empty>
      ) : (
        <Sessions node={cluster?.node} />
      )}
    </main>
  );
}
