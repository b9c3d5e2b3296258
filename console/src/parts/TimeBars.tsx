/// A topic's timeline: one bar for the records of each step. A click travels to that time.
import { useState } from 'preact/hooks';
import { get, useAnswer } from '../node';
import { change, momentSeen } from '../route';
import { clock, moment, plural, rough } from '../text';
import { Trouble } from './small';

/// How many records came in each step: differences of the offsets that the time index has.
interface Times {
  from_ms: number;
  step_ms: number;
  records: number[];
}

/// A day, or one or three hours if those have all of the day's records.
async function timesOf(topic: string, signal: AbortSignal): Promise<Times> {
  const ask = (query: string) => get<Times>(`v1/topics/${encodeURIComponent(topic)}/times?${query}`, signal);
  const ofDay = await ask('hours=24&steps=96');
  const hasOlder = (steps: number) => ofDay.records.slice(0, -steps).some(Boolean);
  return hasOlder(11) ? ofDay : ask(hasOlder(3) ? 'hours=3&steps=90' : 'hours=1&steps=60');
}

/// Each bar may download a chunk of every partition from the object store. So the timeline of a topic with remote
/// segments is loaded only on request, and is not refreshed.
export function TimeBars({ topic, isRemote }: { topic: string; isRemote: boolean }) {
  const [isWanted, setWanted] = useState(false);
  if (!isRemote || isWanted) return <Bars topic={topic} isRemote={isRemote} />;
  return (
    <div class="no-times">
      <button type="button" onClick={() => setWanted(true)}>
        Show the timeline (may read the object store)
      </button>
    </div>
  );
}

function Bars({ topic, isRemote }: { topic: string; isRemote: boolean }) {
  const { value: times, error } = useAnswer(
    (signal) => timesOf(topic, signal),
    [],
    (last) => (isRemote ? 0 : (last?.step_ms ?? 300_000) / 10),
  );
  if (error && isRemote) return <Trouble error={error} />;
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
