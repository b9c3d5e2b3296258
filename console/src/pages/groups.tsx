/// Lists consumer groups with their lag and its trend.
import { useMemo } from 'preact/hooks';
import type { PageProps } from '../frame';
import { GroupOffsets } from '../parts/GroupOffsets';
import { byLag, groupColumns, outlook } from '../parts/Outlook';
import { lagOf, PastChart, usePast } from '../parts/PastChart';
import { SearchBox, useSought } from '../parts/SearchBox';
import { Empty, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { to } from '../route';
import type { Group } from '../shapes';
import { plural, rough } from '../text';

function OneGroup({ id, group }: { id: string; group?: Group }) {
  const past = usePast(id);
  return (
    <section class="detail" aria-label={id}>
      <div class="line">
        <h2 class="wraps">{id.slice(0, 300)}</h2>
        {group && outlook(group)}
        <a class="right small" href={to('groups')}>
          Close
        </a>
      </div>
      {group && (
        <PastChart
          label="Lag"
          past={past}
          series={[{ name: 'records behind', values: lagOf(past, id) }]}
          height={130}
        />
      )}
      <GroupOffsets id={id} />
    </section>
  );
}

export default function Groups({ item, cluster, trouble }: PageProps) {
  const past = usePast();
  const sought = useSought();
  const groups = cluster?.groups;
  const found = useMemo(
    () => byLag(groups?.filter(({ id }) => id.toLowerCase().includes(sought.toLowerCase())) ?? []),
    [groups, sought],
  );
  if (!groups) return <Waiting title="Groups" error={trouble} />;
  const behind = groups.filter((group) => group.falls_behind).length;
  const more: Column<Group>[] = [
    {
      name: 'Members',
      width: '64px',
      isNumber: true,
      isMinor: true,
      order: (row) => row.members,
      cell: (row) => row.members,
    },
    {
      name: 'Records/s',
      width: '110px',
      isNumber: true,
      isMinor: true,
      order: (row) => row.records_out_per_second,
      cell: (row) => rough(row.records_out_per_second),
    },
  ];
  return (
    <main class="fixed">
      <div class="line">
        <h1>Groups</h1>
        <span class="soft">
          {plural(groups.length, 'group')}, {behind || 'none'} falling behind
        </span>
      </div>
      {groups.length > 0 && <SearchBox hint="Filter by group name" isInstant />}
      {groups.length === 0 && !item ? (
        <Empty title="No consumer groups found" command="dlog consume orders --group billing">
          A consumer group divides partitions among its members and stores their committed offsets.
        </Empty>
      ) : (
        <div class={`split fill ${item ? 'open' : ''}`}>
          <Table
            label="Groups"
            isLong
            rows={found}
            isOpen={({ id }) => id === item}
            open={({ id }) => (location.hash = to('groups', id, sought ? { find: sought } : {}))}
            columns={[...groupColumns(past), ...(item ? [] : more)]}
          />
          {item && <OneGroup key={item} id={item} group={groups.find(({ id }) => id === item)} />}
        </div>
      )}
    </main>
  );
}
