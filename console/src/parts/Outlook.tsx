/// Table columns for a consumer group's lag and status.
import { to } from '../route';
import type { Group, Past } from '../shapes';
import { rough, span } from '../text';
import { lagOf } from './PastChart';
import { Spark, State } from './small';
import type { Column } from './Table';

export function outlook({ lag, members, is_new, falls_behind, lag_per_second, records_out_per_second: read }: Group) {
  if (lag === 0) return <State is="ok">up to date</State>;
  if (falls_behind) return <State is="warn">falling behind, +{rough(lag_per_second)}/s</State>;
  if (is_new && members > 0) return <State is="idle">collecting data</State>;
  // Clients commit every few seconds, so a lag of that much is none.
  if (lag <= read * 15) return <State is="ok">keeping up</State>;
  if (-lag_per_second > read / 20) return <State is="ok">catches up in {span((lag / -lag_per_second) * 1e6)}</State>;
  if (read > 0) return <State is="warn">{span((lag / read) * 1e6)} behind</State>;
  return <State is="idle">{members === 0 ? 'no consumers' : 'not committing'}</State>;
}

export const byLag = (groups: Group[]) => groups.toSorted((a, b) => b.lag - a.lag);

export const groupColumns = (past?: Past): Column<Group>[] => [
  {
    name: 'Group',
    width: 'minmax(80px, 1fr)',
    order: (group) => group.id,
    cell: (group) => <a href={to('groups', group.id)}>{group.id.slice(0, 300)}</a>,
  },
  { name: 'Lag', width: '56px', isNumber: true, order: (group) => group.lag, cell: (group) => rough(group.lag) },
  { name: 'Trend', width: '84px', isMinor: true, cell: (group) => <Spark values={lagOf(past, group.id)} /> },
  { name: 'Status', width: '164px', order: (group) => group.lag_per_second, cell: outlook },
];
