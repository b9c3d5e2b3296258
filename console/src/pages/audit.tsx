/// Lists the events of the topic `__audit`, newest first.
import { useState } from 'preact/hooks';
import { changeMark, type Deed, Sentence, subject, verbs } from '../deeds';
import type { PageProps } from '../frame';
import { useAnswer } from '../node';
import { NoAudit } from '../parts/NoAudit';
import { SearchBox, useSought } from '../parts/SearchBox';
import { CloseButton, Command, Empty, Json, State, Tabs, Trouble } from '../parts/small';
import { Table } from '../parts/Table';
import { usePlace } from '../route';
import { quoted, sql } from '../statements';
import { clock, count, day } from '../text';

const deedsMax = 2000;

/// Each word has to occur. People search for the words that they see, so "deleted" finds DeleteTopics.
function conditionOf(word: string): string {
  const actions = Object.keys(verbs).filter((action) =>
    verbs[action]!.join(' ').toLowerCase().split(/[ :]/).includes(word),
  );
  const parts = [word, ...actions.map((action) => `"action":"${action.toLowerCase()}"`)];
  return `(${parts.map((part) => `contains(lower(_value), ${quoted(part)})`).join(' OR ')})`;
}

function Deeds() {
  const sought = useSought();
  const show = usePlace().query.get('show') ?? '';
  const [open, setOpen] = useState<{ deed: Deed; json: string }>();
  const words = sought.toLowerCase().split(/\s+/).filter(Boolean);
  const where = [show ? 'true' : `contains(_value, ${quoted(changeMark)})`, ...words.map(conditionOf)].join(' AND ');
  const { value: rows, error } = useAnswer(
    async (signal) => {
      const statement = `SELECT _value AS json FROM __audit WHERE ${where} ORDER BY _offset DESC LIMIT ${deedsMax}`;
      return (await sql<{ json: string }>(statement, signal)).map(({ json }) => ({
        json,
        deed: JSON.parse(json) as Deed,
      }));
    },
    [where],
    30_000,
  );
  return (
    <>
      <SearchBox hint="Search by user, topic or action">
        <Tabs name="show" now={show} all={{ '': 'Changes', all: 'All events' }} />
        {rows?.length === deedsMax && <span class="soft small">latest {count(deedsMax)}</span>}
      </SearchBox>
      {error && <Trouble error={error} />}
      {rows?.length === 0 && <Empty title={sought ? `No events match “${sought}”` : 'No events recorded'} />}
      {!!rows?.length && (
        <div class={`split fill ${open ? 'open' : ''}`}>
          <Table
            label="Audit log"
            isLong
            rows={rows}
            open={setOpen}
            isOpen={({ json }) => json === open?.json}
            columns={[
              {
                name: 'Time, UTC',
                width: '116px',
                isData: true,
                order: ({ deed }) => deed.time,
                cell: ({ deed: { time } }) => `${day(new Date(time)).slice(5)} ${clock(new Date(time))}`,
              },
              {
                name: 'Event',
                width: 'minmax(0, 1fr)',
                order: ({ deed }) => subject(deed),
                cell: ({ deed }) => <Sentence deed={deed} />,
              },
              { name: 'Client', width: '110px', isData: true, isMinor: true, cell: ({ deed }) => deed.host },
              {
                name: 'Outcome',
                width: '80px',
                isMinor: true,
                order: ({ deed }) => deed.outcome,
                cell: ({ deed }) =>
                  deed.outcome === 'done' ? <State is="ok">success</State> : <State is="bad">failure</State>,
              },
            ]}
          />
          {open && (
            <section class="detail" aria-label="Event" tabIndex={0}>
              <div class="line">
                <h2>Event</h2>
                <CloseButton close={() => setOpen(undefined)} />
              </div>
              <p class="wraps">
                <Sentence deed={open.deed} />
              </p>
              <Json text={open.json} />
            </section>
          )}
        </div>
      )}
      <Command text="dlog consume __audit -b unix:data/dlog.sock" />
    </>
  );
}

export default function Audit({ session }: PageProps) {
  return (
    <main class="fixed">
      <h1>Audit log</h1>
      {session.has_audit && session.reads_audit ? <Deeds /> : <NoAudit session={session} />}
    </main>
  );
}
