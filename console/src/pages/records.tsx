/// Shows a topic's records: live, at an earlier time, or filtered by a search.
import { useEffect, useState } from 'preact/hooks';
import { get, useAnswer } from '../node';
import { SearchBox, useSought } from '../parts/SearchBox';
import { CloseButton, Command, Copy, Empty, Json, State, Trouble } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { type Found, shown, useRecords } from '../records';
import { change, momentSeen, to } from '../route';
import type { LogRecord, Topic } from '../shapes';
import { bytes, clock, count, day, lastWord, moment, plural, rough } from '../text';

/// How many records came in each step: differences of the offsets that the time index has.
interface Times {
  from_ms: number;
  step_ms: number;
  records: number[];
}

/// A day, or an hour if that has all of the day's records.
async function timesOf(topic: string, signal: AbortSignal): Promise<Times> {
  const ask = (query: string) => get<Times>(`v1/topics/${encodeURIComponent(topic)}/times?${query}`, signal);
  const ofDay = await ask('hours=24&steps=96');
  return ofDay.records.slice(0, -3).some(Boolean) ? ofDay : ask('hours=1&steps=60');
}

function TimeBars({ topic }: { topic: string }) {
  const { value: times } = useAnswer(
    (signal) => timesOf(topic, signal),
    [],
    (last) => (last?.step_ms ?? 300_000) / 10,
  );
  if (!times) return <div class="no-times" />;
  const { from_ms, step_ms, records } = times;
  const at = momentSeen();
  const most = Math.max(...records, 1);
  const end = (i: number) => new Date(from_ms + (i + 1) * step_ms);
  return (
    <div>
      <div class="times-of" role="group" aria-label="Records by time">
        {records.map((amount, i) => (
          // One stop for the Tab key; the palette and the clock go to any time too.
          <button
            type="button"
            tabIndex={i === 0 ? 0 : -1}
            style={{ '--share': amount / most }}
            title={`${plural(amount, 'record')} until ${moment(end(i))}`}
            onClick={() => i < records.length - 1 && change({ at: new Date(+end(i) - 1).toISOString() })}
          />
        ))}
      </div>
      <div class="ends">
        <span>{moment(new Date(from_ms))}</span>
        <span>
          {step_ms / 60_000} min per bar, peak {rough(Math.max(...records))}
        </span>
        <span>{at ? clock(at) : 'now'}</span>
      </div>
    </div>
  );
}

function OneRecord({
  topic,
  record,
  isVerified,
  close,
}: {
  topic: string;
  record: LogRecord;
  isVerified?: boolean;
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
    width: 'minmax(72px, 1fr)',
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

export function Records({ name, topic }: { name: string; topic?: Topic }) {
  const at = momentSeen();
  const sought = useSought();
  const [isPaused, setPaused] = useState(false);
  const [open, setOpen] = useState<LogRecord>();
  const found = useRecords(name, { find: sought }, isPaused);
  const { records, error, unsearched } = found;
  useEffect(() => setPaused(false), [sought]);
  const openOne = (record: LogRecord) => {
    setOpen(record);
    // The record would move out of view.
    if (!at && !unsearched) setPaused(true);
  };
  if (error && !records) return <Trouble error={error} />;
  return (
    <>
      <TimeBars topic={name} />
      <SearchBox hint="Search keys and values, or key:c-17">
        {!at && (
          <button type="button" onClick={() => setPaused(!isPaused)}>
            {isPaused ? 'Resume' : 'Pause'}
          </button>
        )}
        <Progress found={found} isPaused={isPaused} />
      </SearchBox>
      {error && <Trouble error={error} />}
      {records?.length === 0 && !unsearched && sought && (
        <Empty title={`No records match “${sought}”`}>The whole topic was searched{at && ' up to that time'}.</Empty>
      )}
      {records?.length === 0 && !unsearched && !sought && (
        <Empty title="No records yet" command={`echo hello | dlog produce ${lastWord(name)}`} />
      )}
      {!!records?.length && (
        <>
          <div class={`split fill ${open ? 'open' : ''}`}>
            <Table
              label={`Records of ${name}`}
              isLong
              rows={records}
              open={openOne}
              isOpen={(row) => row._offset === open?._offset && row._partition === open._partition}
              columns={columns}
            />
            {open && (
              <OneRecord topic={name} record={open} isVerified={topic?.is_verified} close={() => setOpen(undefined)} />
            )}
          </div>
          {!at && !sought && <Command text={`dlog consume --from end-10 --follow ${lastWord(name)}`} />}
        </>
      )}
    </>
  );
}
