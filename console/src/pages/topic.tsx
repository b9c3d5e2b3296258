/// A topic's page: its heading and its tabs.
import { useSought } from '../parts/SearchBox';
import { Tabs } from '../parts/small';
import { ViewStatus } from '../parts/ViewStatus';
import { momentSeen, to, usePlace } from '../route';
import type { Topic } from '../shapes';
import { named, quoted } from '../statements';
import { plural, rough } from '../text';
import { Consumers } from './consumers';
import { Records } from './records';
import { CurrentRows, hasNoRecords } from './rows';
import { Settings } from './settings';

/// Returns a SELECT that finds the records that the search box finds for `find`.
function statement(name: string, topic: Topic | undefined, find: string): string {
  if (topic && (topic.has_columns || topic.model !== 'stream') && !find)
    return `SELECT * FROM ${named(name)} LIMIT 500`;
  const part = quoted(find.toLowerCase());
  const condition = find.startsWith('key:')
    ? `_key = ${quoted(find.slice(4))}`
    : `contains(lower(_key), ${part}) OR contains(lower(_value), ${part})\n  OR contains(lower(array_to_string(map_keys(_headers) || map_values(_headers), chr(10))), ${part})`;
  return `SELECT _partition, _offset, _timestamp, _key, _value\nFROM ${named(name)}\n${find && `WHERE ${condition}\n`}ORDER BY _timestamp DESC LIMIT 500`;
}

/// Unless `isKnown`, the figures of `topic` are not those of the moment in view.
export function TopicPage({ name, topic, isKnown }: { name: string; topic?: Topic; isKnown: boolean }) {
  const sought = useSought();
  const given = usePlace().query.get('tab');
  const isStored = hasNoRecords(topic);
  const isView = topic?.model === 'view' || !!topic?.model.startsWith('live');
  // A new table is not in the list of topics yet, nor in a sample of the cluster's history that precedes it.
  const hasRows = !topic || topic.model === 'view' || (topic.has_columns && topic.model !== 'live query');
  const tabs = {
    ...(hasRows && { rows: 'Rows' }),
    ...(!isStored && { records: 'Records', consumers: 'Consumers' }),
    settings: 'Settings',
  };
  const first = topic && hasRows ? 'rows' : isStored ? 'settings' : 'records';
  const tab = given && Object.hasOwn(tabs, given) ? given : first;
  // Beside the rows, a count of records would look wrong: it includes old versions and transaction markers.
  const unit = tab === 'rows' ? 'offset' : 'record';
  const inSql = to('sql', '', { text: statement(name, topic, tab === 'records' ? sought : '') });
  return (
    <main class="fixed">
      <div class="line">
        <h1 class="wraps">{name}</h1>
        <Tabs name="tab" now={tab} all={tabs} />
        {topic && isStored && <span class="soft">{topic.model}</span>}
        {topic && !isStored && isKnown && (
          <span class="soft">
            {topic.model}, {topic.records < 10_000 ? plural(topic.records, unit) : `${rough(topic.records)} ${unit}s`}{' '}
            in {plural(topic.partitions, 'partition')}
            {topic.is_verified && ', with proofs'}
          </span>
        )}
        <span class="right line small">
          {(topic?.model === 'graph' || topic?.model === 'facts') && <a href={to('graph', name)}>View graph</a>}
          <a href={inSql}>Open in SQL</a>
        </span>
      </div>
      {isView && !momentSeen() && /^(rows|records)$/.test(tab) && <ViewStatus name={name} />}
      {tab === 'rows' && <CurrentRows name={name} topic={topic} />}
      {tab === 'records' && <Records name={name} topic={topic} />}
      {tab === 'consumers' && <Consumers name={name} />}
      {tab === 'settings' && <Settings name={name} />}
    </main>
  );
}
