/// Shows a topic's records: live or in pages, optionally filtered by a search.
import { useEffect, useState } from 'preact/hooks';
import { firstPage, Pager, StartControls } from '../parts/Browse';
import { Produce, Resend, type Written } from '../parts/Produce';
import { SearchBox, useSought } from '../parts/SearchBox';
import { CloseButton, Command, Copy, Empty, Json, State, Trouble } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { TimeBars } from '../parts/TimeBars';
import { type Found, shown, usePage, useRecords } from '../records';
import { momentSeen, to, usePlace } from '../route';
import type { LogRecord, Topic } from '../shapes';
import { bytes, clock, count, day, lastWord, moment, plural, rough } from '../text';

function OneRecord({
  topic,
  record,
  isVerified,
  resend,
  close,
}: {
  topic: string;
  record: LogRecord;
  isVerified?: boolean;
  resend: () => void;
  close: () => void;
}) {
  const place = `${topic}:${record._partition}@${record._offset}`;
  const written = new Date(record._timestamp);
  const headers = Object.entries(record._headers).map(
    ([name, value]) => `${name}: ${value === null ? 'null' : shown(value)}`,
  );
  return (
    <section class="detail" aria-label={`Record ${place}`}>
      <div class="line">
        <h2 class="data wraps">{place}</h2>
        {!momentSeen() && (
          <button type="button" class="small-button" onClick={resend}>
            Resend …
          </button>
        )}
        <CloseButton close={close} />
      </div>
      <dl class="facts">
        <dt>Timestamp</dt>
        <dd>{`${day(written)} ${clock(written, 12)} UTC`}</dd>
        <dt>Key</dt>
        <dd class="data">{record._key === null ? 'none' : shown(record._key)}</dd>
        <dt>Headers</dt>
        <dd class="data">{headers.join(', ') || 'none'}</dd>
        <dt>Proof</dt>
        <dd>
          {isVerified === false ? (
            'none: the topic was created without verification=true'
          ) : (
            <a href={to('proofs', place)}>Verify this record</a>
          )}
        </dd>
      </dl>
      <div class="line">
        <strong>Value</strong>
        <span class="soft small">{bytes(record.value_bytes)}</span>
        {record._value !== null && !record.is_cut && <Copy text={shown(record._value)} />}
      </div>
      {record.is_cut && <State is="warn">The value is truncated. This command prints it in full.</State>}
      <Command text={`dlog consume -p ${record._partition} --from ${record._offset} -n 1 ${lastWord(topic)}`} />
      {record._value === null ? <State is="idle">null (tombstone)</State> : <Json text={shown(record._value)} />}
    </section>
  );
}

/// The day is left out where it is today.
function timeOf({ _timestamp }: LogRecord) {
  const time = new Date(_timestamp);
  const text =
    day(time) === day(momentSeen() ?? new Date()) ? clock(time, 12) : `${day(time).slice(2)} ${clock(time, 5)}`;
  return <time title={moment(time)}>{text}</time>;
}

const columns: Column<LogRecord>[] = [
  { name: 'Time, UTC', width: '116px', isData: true, cell: timeOf },
  {
    name: 'Partition',
    width: '56px',
    isData: true,
    isNumber: true,
    isMinor: true,
    cell: (row) => <span class="soft">{row._partition}</span>,
  },
  {
    name: 'Offset',
    width: '80px',
    isData: true,
    isNumber: true,
    isMinor: true,
    cell: (row) => <span class="soft">{row._offset}</span>,
  },
  {
    name: 'Key',
    width: 'minmax(96px, 1fr)',
    isData: true,
    isMinor: true,
    cell: (row) => row._key !== null && shown(row._key).slice(0, 100),
  },
  {
    name: 'Value',
    width: 'minmax(0, 7fr)',
    isData: true,
    cell: (row) => (row._value === null ? <State is="idle">deleted</State> : shown(row._value).slice(0, 300)),
  },
];

function Progress({
  found: { records, unsearched, passedOver, silentPartitions, error },
  isPaused,
}: {
  found: Found;
  isPaused: boolean;
}) {
  const at = momentSeen();
  if (error || !records) return null;
  const state = at ? `latest records as of ${clock(at)}` : isPaused ? 'paused' : 'live';
  return (
    <>
      {unsearched > 0 ? (
        <State is="warn">{`${isPaused ? 'paused' : 'searching'}, ${rough(unsearched)} older records left`}</State>
      ) : (
        <State is={state === 'live' ? 'ok' : 'idle'}>{state}</State>
      )}
      {passedOver > 0 && <span class="soft small">{count(passedOver)} records skipped</span>}
      {silentPartitions > 0 && (
        <State is="bad">{plural(silentPartitions, 'partition')} omitted: leader not responding</State>
      )}
    </>
  );
}

function NoRecords({ name, find, isPaged }: { name: string; find: string; isPaged: boolean }) {
  const scope = usePlace().query.get('partition') ? 'partition' : 'topic';
  if (isPaged) return <Empty title={find ? `No more records match “${find}”` : 'No records at this position'} />;
  if (!find) return <Empty title="No records yet" command={`echo hello | dlog produce ${lastWord(name)}`} />;
  return (
    <Empty title={`No records match “${find}”`}>
      The whole {scope} was searched{momentSeen() && ' up to that time'}.
    </Empty>
  );
}

const WrittenLink = ({ topic, partition, offset }: Written) => (
  <State is="ok">
    Written to
    <a class="data" href={to('topics', topic, { tab: 'records', partition: `${partition}`, from: `${offset}` })}>
      {`${topic}:${partition}@${offset}`}
    </a>
  </State>
);

export function Records({ name, topic }: { name: string; topic?: Topic }) {
  const at = momentSeen();
  const { query } = usePlace();
  const [find, partition] = [useSought(), query.get('partition')];
  const filter = { ...(find && { find }), ...(partition && { partition }) };
  const start = ['after', 'before', 'from'].find((one) => query.get(one));
  const [isPaused, setPaused] = useState(false);
  const [open, setOpen] = useState<LogRecord>();
  const [dialog, setDialog] = useState<'produce' | LogRecord>();
  const [written, setWritten] = useState<Written>();
  const live = useRecords(name, filter, isPaused || !!start);
  const paged = usePage(name, start ? { ...filter, [start]: query.get(start)! } : undefined, written);
  const { records, error, unsearched } = start ? paged : live;
  const isReversed = query.get('from') === 'end';
  useEffect(() => setPaused(false), [find, partition, !start]);
  const openOne = (record: LogRecord) => {
    setOpen(record);
    // The record would move out of view.
    if (!at && !unsearched) setPaused(true);
  };
  if (error?.earliest && !records) return <Trouble error={error} />;
  const partitions = topic?.partitions ?? 0;
  const writing = { topic: name, partitions, done: setWritten, close: () => setDialog(undefined) };
  return (
    <>
      <TimeBars topic={name} isRemote={!!topic?.remote_bytes} />
      <SearchBox hint="Search keys, values, headers, or key:c-17" resets={firstPage}>
        <span class="right" role="status">
          {written && <WrittenLink {...written} />}
        </span>
        {!at && (
          <button type="button" onClick={() => setDialog('produce')}>
            Produce …
          </button>
        )}
      </SearchBox>
      <div class="line">
        <StartControls partitions={partitions} />
        {start && unsearched > 0 && <State is="warn">{`searching, ${rough(unsearched)} offsets left`}</State>}
        {start && !!records?.length && (
          <span class="soft small">
            {plural(records.length, 'record')}, {isReversed ? 'newest' : 'oldest'} first
          </span>
        )}
        {start && <Pager page={paged.page} />}
        {!start && !at && (
          <button type="button" onClick={() => setPaused(!isPaused)}>
            {isPaused ? 'Resume' : 'Pause'}
          </button>
        )}
        {!start && <Progress found={live} isPaused={isPaused} />}
      </div>
      {error && <Trouble error={error} />}
      {records?.length === 0 && !unsearched && <NoRecords name={name} find={find} isPaged={!!start} />}
      {!!records?.length && (
        <>
          <div class={`split fill ${open ? 'open' : ''}`}>
            <Table
              label={`Records of ${name}`}
              isLong
              rows={isReversed ? records.toReversed() : records}
              open={openOne}
              isOpen={(row) => row._offset === open?._offset && row._partition === open._partition}
              columns={columns}
            />
            {open && (
              <OneRecord
                topic={name}
                record={open}
                isVerified={topic?.is_verified}
                resend={() => setDialog(open)}
                close={() => setOpen(undefined)}
              />
            )}
          </div>
          {!at && !find && !start && <Command text={`dlog consume --from end-10 --follow ${lastWord(name)}`} />}
        </>
      )}
      {dialog === 'produce' ? <Produce {...writing} /> : dialog && <Resend {...writing} record={dialog} />}
    </>
  );
}
