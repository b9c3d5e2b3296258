/// The controls that select a partition and a start position, and that turn pages. Their state is in the URL.
import { useEffect, useState } from 'preact/hooks';
import { change, momentSeen, usePlace } from '../route';
import type { RecordPage } from '../shapes';
import { rough } from '../text';
import { Select } from './small';

/// A new start position or search begins with its first page.
export const firstPage = { after: '', before: '' };

interface PartitionProps {
  count: number;
  value: string;
  set: (value: string) => void;
  /// The name of the choice without a partition.
  none: string;
  isLabelled?: boolean;
}

export function PartitionSelect({ count, none, ...rest }: PartitionProps) {
  const length = Math.max(count, /^\d+$/.test(rest.value) ? Math.min(+rest.value, 10_000) + 1 : 0);
  const options = Array.from({ length }, (_, i): [string, string] => [`${i}`, `Partition ${i}`]);
  return <Select {...rest} label="Partition" options={[['', none], ...options]} />;
}

/// A field for a time in UTC. Its value is RFC 3339, or empty while the input is incomplete.
export function TimeInput({ value, set }: { value: string; set: (value: string) => void }) {
  return (
    <input
      aria-label="Time (UTC)"
      type="datetime-local"
      step="1"
      min="1970-01-01T00:00"
      max="9999-01-01T00:00"
      required
      defaultValue={value.slice(0, 19)}
      onInput={({ currentTarget: { value: typed } }) => set(typed && `${typed}:00`.slice(0, 19) + 'Z')}
    />
  );
}

export const anHourAgo = () => new Date(+(momentSeen() ?? new Date()) - 3_600_000).toISOString().slice(0, 19) + 'Z';

const starts = Object.entries({
  end: 'From the end',
  beginning: 'From the beginning',
  offset: 'From an offset',
  time: 'From a time (UTC)',
});

const kindOf = (from: string) => (/^\d+$/.test(from) ? 'offset' : /^(|end|beginning)$/.test(from) ? from : 'time');

export function StartControls({ partitions }: { partitions: number }) {
  const { query } = usePlace();
  const from = query.get('from') ?? '';
  const kind = kindOf(from);
  const [typed, setTyped] = useState(from);
  useEffect(() => setTyped(from), [from]);
  const go = (start: string) => change({ from: start, ...firstPage });
  const select = (chosen: string) => go(chosen === 'offset' ? '0' : chosen === 'time' ? anHourAgo() : chosen);
  return (
    <form
      class="line tight"
      aria-label="Start position"
      onSubmit={(event) => {
        event.preventDefault();
        go(typed);
      }}
    >
      <PartitionSelect
        count={partitions}
        none="All partitions"
        value={query.get('partition') ?? ''}
        set={(partition) => change({ partition, ...firstPage })}
      />
      <Select label="Start" value={kind} set={select} options={[['', momentSeen() ? 'Latest' : 'Live'], ...starts]} />
      {kind === 'offset' && (
        <input
          aria-label="Offset"
          class="data"
          size={10}
          inputMode="numeric"
          pattern="\d{1,18}"
          required
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      )}
      {kind === 'time' && <TimeInput key={from} value={from} set={setTyped} />}
      {(kind === 'offset' || kind === 'time') && <button type="submit">Go</button>}
    </form>
  );
}

/// `page` is undefined while it loads. The buttons stay focusable then, so that Enter turns page after page.
export function Pager({ page }: { page?: RecordPage }) {
  const button = (name: string, left: number, query: Record<string, string>) => (
    <button
      type="button"
      aria-disabled={!left}
      title={left ? `${rough(left)} more offsets` : undefined}
      onClick={() => left && change({ ...firstPage, ...query })}
    >
      {name}
    </button>
  );
  return (
    <span class="line tight right">
      {button('Older', page?.older_offsets ?? 0, { before: page?.older ?? '' })}
      {button('Newer', page?.newer_offsets ?? 0, { after: page?.newer ?? '' })}
    </span>
  );
}
