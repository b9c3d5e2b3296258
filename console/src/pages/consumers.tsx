/// Lists the consumer groups that have committed offsets in a topic.
import { get, useAnswer } from '../node';
import { GroupOffsets } from '../parts/GroupOffsets';
import { CloseButton, Empty, State, Trouble } from '../parts/small';
import { Table } from '../parts/Table';
import { change, to, usePlace } from '../route';
import { count, lastWord, plural } from '../text';

interface TopicGroup {
  id: string;
  state: string;
  members: number;
  partitions: number;
  /// In this topic. Null while a partition has no leader.
  lag: number | null;
}

export function Consumers({ name }: { name: string }) {
  const open = usePlace().query.get('group');
  const { value: groups, error } = useAnswer(
    (signal) => get<TopicGroup[]>(`v1/topics/${encodeURIComponent(name)}/groups`, signal),
    [name],
    2000,
  );
  if (!groups) return error ? <Trouble error={error} /> : null;
  if (groups.length === 0) {
    return (
      <Empty title="No consumer groups" command={`dlog consume --group billing ${lastWord(name)}`}>
        A group is listed once it has committed an offset in this topic.
      </Empty>
    );
  }
  return (
    <div class={`split fill ${open ? 'open even' : ''}`}>
      <Table
        label="Consumer groups"
        isLong
        rows={groups}
        isOpen={({ id }) => id === open}
        open={({ id }) => change({ group: id })}
        columns={[
          { name: 'Group', width: 'minmax(80px, 2fr)', order: (row) => row.id, cell: (row) => row.id.slice(0, 300) },
          {
            name: 'Lag',
            width: '90px',
            isNumber: true,
            order: (row) => row.lag ?? -1,
            cell: (row) => (row.lag === null ? '–' : count(row.lag)),
          },
          { name: 'Partitions', width: '70px', isNumber: true, isMinor: true, cell: (row) => row.partitions },
          {
            name: 'Consumers',
            width: 'minmax(100px, 1fr)',
            order: (row) => row.members,
            cell: ({ members, state }) => (
              <State is={members === 0 ? 'idle' : state === 'Stable' ? 'ok' : 'warn'}>
                {members === 0 ? 'none' : plural(members, 'consumer') + (state === 'Stable' ? '' : ', rebalancing')}
              </State>
            ),
          },
        ]}
      />
      {open && (
        <section class="detail" aria-label={open}>
          <div class="line">
            <h2 class="wraps">
              <a href={to('groups', open)}>{open.slice(0, 300)}</a>
            </h2>
            <CloseButton close={() => change({ group: '' })} />
          </div>
          <GroupOffsets key={open} id={open} topic={name} />
        </section>
      )}
    </div>
  );
}
