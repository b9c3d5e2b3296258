/// Components shared by the trace, log and metric pages.
import type { ComponentChildren } from 'preact';
import type { Refusal } from '../node';
import { inWords, lengthText, type Range, within } from '../range';
import { change, queryNow } from '../route';
import type { Session } from '../shapes';
import { textOf } from '../statements';
import { type Found, useRows } from '../telemetry';
import { clock, count, day, word } from '../text';
import { Command, Empty, Trouble } from './small';

const lengths = [5, 15, 60, 360, 1440, 10_080];
const servicesMax = 1000;
const attributesMax = 300;
const lettersMax = 20_000;

export function RangeChoice({ range }: { range: Range }) {
  return (
    <select
      aria-label="Time range"
      value={range.isSpecial ? '' : range.minutes}
      onChange={(event) => change({ minutes: event.currentTarget.value, from: '', until: '' })}
    >
      {range.isSpecial && <option value="">{inWords(range)}</option>}
      {[...new Set([...lengths, range.minutes])].map((minutes) => (
        <option value={minutes}>Last {lengthText(minutes)}</option>
      ))}
    </select>
  );
}

/// Offers the services that have rows in the range. It asks again when `hasRows` changes.
export function ServiceChoice({ table, range, hasRows }: { table: string; range: Range; hasRows: boolean }) {
  const chosen = queryNow().get('service') ?? '';
  const { rows = [] } = useRows<{ service: string }>(
    `SELECT DISTINCT service FROM ${table} WHERE ${within(range)} AND length(service) BETWEEN 1 AND 300 ORDER BY 1 LIMIT ${servicesMax}`,
    [hasRows],
  );
  return (
    <select
      class="short"
      aria-label="Service"
      value={chosen}
      onChange={(event) => change({ service: event.currentTarget.value })}
    >
      {[...new Set(['', ...rows.map(({ service }) => service), chosen])].map((name) => (
        <option value={name}>{name || 'All services'}</option>
      ))}
    </select>
  );
}

/// Says how many rows were found. If they are only the newest, `oldestUs` is where the older ones go on.
export function Tally({ found, text, oldestUs }: { found: Found<unknown>; text: string; oldestUs?: number }) {
  return (
    <>
      <span class="soft" role="status">
        {found.isBusy ? 'Searching …' : found.rows?.length ? `${oldestUs ? 'latest ' : ''}${text}` : ''}
      </span>
      {!!oldestUs && (
        <button type="button" class="plain" onClick={() => change({ until: new Date(oldestUs / 1000).toISOString() })}>
          Show older
        </button>
      )}
      <button type="button" class="plain" onClick={found.askAgain}>
        Refresh
      </button>
    </>
  );
}

/// Shows an error. If the rules forbid the topic, it shows the command that allows it.
export function Refused({ error, topic, session }: { error: Refusal; topic: string; session: Session }) {
  if (error.status !== 403) return <Trouble error={error} />;
  const command = `dlog acl add --allow ${word(session.user ?? 'ANONYMOUS')} --operation read --topic ${topic}`;
  return (
    <Empty title={`Not authorized to read ${topic}`} command={command}>
      {session.user ? 'Ask' : 'Sign in, or ask'} an administrator to add an ACL:
    </Empty>
  );
}

/// Stands where no telemetry of this kind has come.
export const HowToSend = ({ title, children }: { title: string; children?: ComponentChildren }) => (
  <div class="empty">
    <h2>{title}</h2>
    <p class="soft">Enable the OTLP listeners, and point your applications at them:</p>
    <Command text="dlog serve --otlp" />
    <Command text="OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4318 your-program" />
    {children}
  </div>
);

/// A time in a table. It has its day if the rows may be of several.
export function timeColumn<Row>(name: string, range: Range, us: (row: Row) => number) {
  const hasDay = (range.fixed ? (range.fixed.until - range.fixed.from) / 60_000 : range.minutes) > 360;
  const text = (time: Date) => (hasDay ? `${day(time).slice(5)} ${clock(time)}` : clock(time, 12));
  return {
    name,
    width: hasDay ? '116px' : '100px',
    isData: true,
    order: us,
    cell: (row: Row) => text(new Date(us(row) / 1000)),
  };
}

export const exactly = (us: number) => `${day(new Date(us / 1000))} ${clock(new Date(us / 1000), 12)} UTC`;

export const cut = (text: string) =>
  text.length > lettersMax
    ? `${text.slice(0, lettersMax)} … and ${count(text.length - lettersMax)} more characters`
    : text;

/// The members of a JSON object. Anybody who may write the topic can put something else there.
export function Attributes({ title, of }: { title?: string; of: unknown }) {
  if (of === null || of === undefined) return null;
  const members = typeof of === 'object' ? Object.entries(of) : [['value', of] as const];
  if (!members.length) return null;
  return (
    <div class="stack">
      {title && <h3>{title}</h3>}
      <dl class="facts attributes">
        {members.slice(0, attributesMax).map(([name, value]) => {
          const text = cut(textOf(value));
          // A stack trace needs the whole width.
          return [<dt>{cut(name)}</dt>, <dd class={text.length > 80 ? 'long' : ''}>{text}</dd>];
        })}
      </dl>
      {members.length > attributesMax && <p class="soft small">and {count(members.length - attributesMax)} more</p>}
    </div>
  );
}
