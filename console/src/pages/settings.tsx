/// Shows a topic's settings and partitions, and lets the user alter or delete it.
import { useState } from 'preact/hooks';
import { get, send, useAnswer } from '../node';
import { Change } from '../parts/Change';
import { SearchBox, useSought } from '../parts/SearchBox';
import { Command, Field, State, Trouble } from '../parts/small';
import { Table } from '../parts/Table';
import { momentSeen, to } from '../route';
import type { Setting, Tier, TopicDetail } from '../shapes';
import { bytes, count, lastWord, plural, span, word } from '../text';

const pathOf = (topic: string) => `v1/topics/${encodeURIComponent(topic)}`;

/// Times and sizes as people think of them.
function meaning(name: string, value: string | null): string {
  const [, unit] = /\.(ms|bytes)$/.exec(name) ?? [];
  const number = Number(value || Number.NaN);
  if (number > Number.MAX_SAFE_INTEGER) return 'no limit';
  if (!unit || Number.isNaN(number) || number === 0) return '';
  if (number === -2 && name.startsWith('local.')) return `same as ${name.slice(6)}`;
  if (number === -1 && name.startsWith('remote.copy.')) return '';
  if (number < 0) return 'no limit';
  return unit === 'ms' ? span(number * 1000) : bytes(number);
}

function Alter({
  topic,
  setting: { name, value: before, source },
  close,
}: {
  topic: string;
  setting: Setting;
  close: () => void;
}) {
  const [value, setValue] = useState(before ?? '');
  const [isReset, setReset] = useState(false);
  const body = isReset ? { delete_config: [name] } : { config: [`${name}=${value}`] };
  const said = (text: string | null) => meaning(name, text) || text || 'empty';
  const mayDelete = /^(retention\.|cleanup\.policy|min\.compaction)/.test(name);
  return (
    <Change
      title={`Change ${name}`}
      command={`dlog topic alter ${isReset ? `-d ${word(name)}` : `-c ${word(`${name}=${value}`)}`} ${lastWord(topic)}`}
      check={() => send('PATCH', `${pathOf(topic)}?dry_run=true`, body)}
      tell={() => (
        <div class="stack">
          <State is="ok">
            The value will change from {said(before)} to {isReset ? 'the default' : said(value)}.
          </State>
          {mayDelete && <State is="warn">Records that the new value does not retain are deleted permanently.</State>}
        </div>
      )}
      make={() => send('PATCH', pathOf(topic), body)}
      verb="Apply"
      close={close}
    >
      <Field label="Value" value={value} set={setValue} disabled={isReset} autofocus class="data" />
      <span class="soft small">{!isReset && meaning(name, value)}</span>
      {source === 'topic' && (
        <label class="line">
          <input type="checkbox" checked={isReset} onChange={(event) => setReset(event.currentTarget.checked)} />
          Reset to default
        </label>
      )}
    </Change>
  );
}

function Delete({ topic, size, close }: { topic: string; size: string; close: () => void }) {
  return (
    <Change<{ id: string; groups: string[] }>
      title={`Delete ${topic}`}
      command={`dlog topic delete ${lastWord(topic)}`}
      check={() => send('DELETE', `${pathOf(topic)}?dry_run=true`)}
      tell={({ groups }) => (
        <div class="stack">
          <State is="warn">The topic has {size}. Deletion cannot be undone.</State>
          {groups.length > 0 && (
            <State is="warn">
              It is consumed by {plural(groups.length, 'group')}: {groups.slice(0, 5).join(', ').slice(0, 300)}
            </State>
          )}
        </div>
      )}
      make={({ id }) => send('DELETE', `${pathOf(topic)}?id=${id}`).then(() => (location.hash = to('topics')))}
      verb="Delete"
      confirmation={topic}
      close={close}
    />
  );
}

const offsetText = (offset: number) => (offset < 0 ? '-' : count(offset));

function Partitions({ partitions }: Pick<TopicDetail, 'partitions'>) {
  const replicasOf = ({ leader, replicas, in_sync }: (typeof partitions)[number]) => {
    const behind = replicas.filter((node) => !in_sync.includes(node));
    if (leader < 0) return <State is="bad">no leader</State>;
    const nodes = [leader, ...in_sync.filter((node) => node !== leader)].join(', ');
    return behind.length ? <State is="warn">{`${nodes}; ${behind.join(', ')} out of sync`}</State> : nodes;
  };
  return (
    <Table
      label="Partitions"
      isLong={partitions.length > 12}
      rows={partitions}
      columns={[
        { name: 'No.', width: '32px', cell: (row) => row.partition },
        { name: 'Leader, replicas', width: 'minmax(0, 1fr)', cell: replicasOf },
        { name: 'First offset', width: '80px', isNumber: true, cell: (row) => offsetText(row.first_offset) },
        { name: 'Next offset', width: '80px', isNumber: true, cell: (row) => offsetText(row.next_offset) },
      ]}
    />
  );
}

function HashRanges({ ranges }: { ranges: NonNullable<TopicDetail['ranges']> }) {
  return (
    <>
      <h2>Hash ranges</h2>
      <Table
        label="Hash ranges"
        isLong={ranges.length > 12}
        rows={ranges}
        columns={[
          { name: 'No.', width: '32px', cell: (row) => row.partition },
          { name: 'Hashes', width: 'minmax(0, 1fr)', cell: (row) => row.hashes },
          { name: 'Parents', width: '64px', cell: (row) => row.parents.join(', ') },
          { name: 'State', width: '64px', cell: (row) => row.state },
        ]}
      />
    </>
  );
}

function TieredStorage({ name, tier }: { name: string; tier: Tier }) {
  const { local_bytes, remote_bytes, remote_segments, lag_bytes, lag_ms, error } = tier;
  return (
    <>
      <h2>Tiered storage</h2>
      <dl class="facts">
        <dt>Local</dt>
        <dd>{bytes(local_bytes)} on the leaders</dd>
        <dt>Remote</dt>
        <dd>{remote_bytes === null ? '–' : `${bytes(remote_bytes)} in ${plural(remote_segments!, 'segment')}`}</dd>
        <dt>Upload lag</dt>
        <dd>{lag_bytes === null ? '–' : bytes(lag_bytes) + (lag_ms ? `, ${span(lag_ms * 1000)}` : '')}</dd>
      </dl>
      {error && (
        <div class="problem wraps" role="alert">
          <State is="warn">{error}</State>
        </div>
      )}
      <Command text={`dlog tier status ${lastWord(name)}`} />
    </>
  );
}

export function Settings({ name }: { name: string }) {
  const [open, setOpen] = useState<Setting | 'delete'>();
  const sought = useSought().toLowerCase();
  const { value: detail, error } = useAnswer((signal) => get<TopicDetail>(pathOf(name), signal), [!open], 5000);
  if (!detail) return error ? <Trouble error={error} /> : null;
  const isPast = !!momentSeen();
  const isOwn = (setting: Setting) => +(setting.source === 'topic');
  const settings = (detail.settings ?? [])
    .filter((one) => one.name.includes(sought))
    .sort((a, b) => isOwn(b) - isOwn(a) || a.name.localeCompare(b.name));
  const records = detail.partitions.reduce((sum, row) => sum + row.next_offset - row.first_offset, 0);
  const isOffline = detail.partitions.some((row) => row.next_offset < 0);
  const size = isOffline ? 'offline partitions with an unknown number of records' : plural(records, 'record');
  const close = () => setOpen(undefined);
  const advice = !detail.settings
    ? 'Viewing settings requires the describe-configs privilege.'
    : isPast
      ? 'Time travel shows only topic-level settings.'
      : 'Select a setting to change it.';
  return (
    <>
      <SearchBox hint="Filter by setting name" isInstant>
        <span class="soft small">{advice}</span>
      </SearchBox>
      <div class="split fill open">
        <Table
          label="Settings"
          isLong
          rows={settings}
          open={isPast ? undefined : setOpen}
          columns={[
            {
              name: 'Setting',
              width: 'minmax(0, 3fr)',
              isData: true,
              cell: (row) => (isOwn(row) ? <strong>{row.name}</strong> : row.name),
            },
            {
              name: 'Value',
              width: 'minmax(0, 2fr)',
              cell: ({ name, value }) => (
                <span title={value ?? ''}>
                  {meaning(name, value) ||
                    (value ? <code>{value.slice(0, 300)}</code> : <span class="soft">none</span>)}
                </span>
              ),
            },
            {
              name: 'Source',
              width: '80px',
              isMinor: true,
              cell: (row) => (isOwn(row) ? <strong>topic</strong> : <span class="soft">{row.source}</span>),
            },
          ]}
        />
        <section class="detail" aria-label="Partitions">
          <h2>Partitions</h2>
          <Partitions partitions={detail.partitions} />
          {detail.ranges && <HashRanges ranges={detail.ranges} />}
          <Command text={`dlog topic describe ${lastWord(name)}`} />
          {detail.tier && <TieredStorage name={name} tier={detail.tier} />}
          {!isPast && (
            <div>
              <button type="button" class="danger" onClick={() => setOpen('delete')}>
                Delete topic …
              </button>
            </div>
          )}
        </section>
      </div>
      {open === 'delete' ? (
        <Delete topic={name} size={size} close={close} />
      ) : (
        open && <Alter topic={name} setting={open} close={close} />
      )}
    </>
  );
}
