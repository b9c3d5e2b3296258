/// Charts of the node's recent history. A node that has just started returns less history than requested.
import { get, useAnswer } from '../node';
import type { Curve, Past } from '../shapes';
import { Chart } from './Chart';

/// The last half hour, with the lag of one group or of those that lag most.
export function usePast(group?: string): Past | undefined {
  const path = `v1/cluster/past?${new URLSearchParams({ minutes: '30', ...(group && { group }) })}`;
  return useAnswer(
    (signal) => get<Past>(path, signal),
    [path],
    (past) => past?.step_ms ?? 10_000,
  ).value;
}

/// Group ids are chosen by others, and may be `constructor`.
export const lagOf = (past: Past | undefined, id: string): Curve =>
  past && Object.hasOwn(past.lag, id) ? past.lag[id]! : [];

interface Props {
  label: string;
  past?: Past;
  series: { name: string; values: Curve }[];
  height: number;
}

/// The chart is at least so many steps wide.
const stepsLeast = 12;

export function PastChart({ label, past, series, height }: Props) {
  const values = series[0]!.values;
  if (!past || values.filter((value) => value !== null).length < 2) {
    return (
      <p class="soft no-chart" style={{ height: `${height + 20}px` }}>
        {past && `Collecting data: one sample every ${past.step_ms / 1000} s.`}
      </p>
    );
  }
  const first = Math.max(
    0,
    Math.min(
      values.findIndex((value) => value !== null),
      values.length - stepsLeast,
    ),
  );
  return (
    <Chart
      label={label}
      height={height}
      places={values.map((_, i) => (past.from_ms + i * past.step_ms) / 1000).slice(first)}
      series={series.map((one) => ({ ...one, values: one.values.slice(first) }))}
    />
  );
}
