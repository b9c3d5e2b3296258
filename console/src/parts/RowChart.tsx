/// Charts a query result. The first column that can be an axis selects the type: lines over time or a number, or one
/// bar per name.
import { useMemo, useRef, useState } from 'preact/hooks';
import type { Curve } from '../shapes';
import { type Column, isNumber, isTime, type Rows, textOf } from '../statements';
import { count, instant, rough } from '../text';
import { Chart, looks } from './Chart';

const barsMax = 20;
const liveBarsMax = 10;
const linesMax = 24;
const samplesMax = 1200;

export interface Plan {
  /// `trail` draws the values that a changing single row has had since the page opened.
  kind: 'time' | 'number' | 'bars' | 'trail';
  /// Column indexes: the axis, the amounts, and the columns whose values name a line or a bar.
  axis: number;
  amounts: number[];
  names: number[];
}

/// Returns undefined if these columns make no chart.
export function planOfColumns(columns: Column[]): Plan | undefined {
  const placesOf = (test: typeof isNumber) => columns.flatMap((column, i) => (test(column) ? [i] : []));
  const [time] = placesOf(isTime);
  const names = placesOf(({ type }) => type === 'TEXT' || type === 'BOOLEAN');
  // The position of a record is not an amount.
  const numbers = placesOf((column) => isNumber(column) && !/^(_|source_)(partition|offset)$/.test(column.name));
  if (numbers.length === 0) return;
  if (time !== undefined) return { kind: 'time', axis: time, amounts: numbers, names };
  if (names.length) return { kind: 'bars', axis: names[0]!, amounts: numbers.slice(0, looks.length), names };
  if (numbers.length > 1) return { kind: 'number', axis: numbers[0]!, amounts: numbers.slice(1), names };
}

/// Returns undefined if the rows make no chart. Rows that change are charted from the first one.
export function planOf({ columns, rows }: Rows, isLive = false): Plan | undefined {
  if (isLive && rows.length === 1 && columns.every(isNumber))
    return { kind: 'trail', axis: 0, amounts: [...columns.keys()].slice(0, looks.length), names: [] };
  return rows.length >= (isLive ? 1 : 2) ? planOfColumns(columns) : undefined;
}

interface Props {
  answer: Rows;
  plan: Plan;
  /// The rows change and have no order, so the bars are ranked.
  isLive?: boolean;
}

function amountOf(value: unknown): number | null {
  const number = value === null ? Number.NaN : Number(textOf(value));
  return Number.isFinite(number) ? number : null;
}

const nameOf = (row: unknown[], { names }: Plan) => names.map((i) => textOf(row[i])).join(' · ');

/// Returns the lines with the largest values first. A line keeps the first value that it gets for a place.
function linesOf({ columns, rows }: Rows, plan: Plan) {
  const { kind, axis, amounts, names } = plan;
  const placeOf = (row: unknown[]) =>
    kind === 'time' ? +instant(textOf(row[axis])) / 1000 : (amountOf(row[axis]) ?? Number.NaN);
  const all = new Map<string, { name: string; total: number; points: Map<number, number> }>();
  let repeated = 0;
  for (const row of rows) {
    const place = placeOf(row);
    for (const amount of Number.isFinite(place) ? amounts : []) {
      const name = names.length ? nameOf(row, plan) : columns[amount]!.name;
      const line = all.get(name) ?? { name, total: 0, points: new Map() };
      const value = amountOf(row[amount]);
      if (value === null) continue;
      if (line.points.has(place)) repeated += 1;
      else line.points.set(place, value);
      line.total += Math.abs(value);
      all.set(name, line);
    }
  }
  const drawn = [...all.values()].sort((a, b) => b.total - a.total).slice(0, linesMax);
  const places = [...new Set(drawn.flatMap(({ points }) => [...points.keys()]))].sort((a, b) => a - b);
  const lines = drawn.map(({ name, points }) => ({
    name: name.slice(0, 60),
    values: places.map((place) => points.get(place) ?? null),
  }));
  return { places, lines, total: all.size, repeated };
}

function Lines({ answer, plan }: Props) {
  // With a line for each name, the chart shows one amount at a time.
  const [choice, setChoice] = useState(0);
  const choices = plan.names.length ? plan.amounts : [];
  const chosen = choices[choice] ?? choices[0];
  const amounts = chosen === undefined ? plan.amounts : [chosen];
  const { places, lines, total, repeated } = useMemo(() => linesOf(answer, { ...plan, amounts }), [answer, chosen]);
  // Sorted by name, so that a line keeps its colour when it overtakes another.
  const series = lines.slice(0, looks.length).sort((a, b) => a.name.localeCompare(b.name));
  const others = lines.slice(looks.length).map(({ values }) => values);
  const notes = [
    total > series.length && `The ${series.length} largest of ${count(total)} series are labelled.`,
    total > lines.length && `${count(total - lines.length)} are not drawn.`,
    repeated > 0 && `${count(repeated)} values repeat a point of their series, and are not drawn.`,
  ].filter(Boolean);
  return (
    <div>
      <Chart label="Result" places={places} isPlain={plan.kind === 'number'} series={series} others={others}>
        {choices.length > 0 && (
          <span class="tabs">
            {choices.map((amount, i) => (
              <button type="button" class="small-button" aria-pressed={amount === chosen} onClick={() => setChoice(i)}>
                {answer.columns[amount]!.name}
              </button>
            ))}
          </span>
        )}
      </Chart>
      {notes.length > 0 && <span class="soft small">{notes.join(' ')}</span>}
    </div>
  );
}

function Trail({ answer: { columns, rows }, plan: { amounts } }: Props) {
  const samples = useRef<{ time: number; values: Curve }[]>([]);
  samples.current = useMemo(() => {
    const sample = { time: Date.now() / 1000, values: amounts.map((amount) => amountOf(rows[0]![amount])) };
    return [...samples.current.filter(({ time }) => time < sample.time), sample].slice(-samplesMax);
  }, [rows]);
  const series = amounts.map((amount, i) => ({
    name: columns[amount]!.name,
    values: samples.current.map(({ values }) => values[i] ?? null),
  }));
  return <Chart label="Result" places={samples.current.map(({ time }) => time)} series={series} />;
}

/// Each amount has a column and a scale of its own.
function Bars({ answer: { columns, rows }, plan, isLive }: Props) {
  const { amounts } = plan;
  const rank = (row: unknown[]) => amountOf(row[amounts[0]!]) ?? -Number.MAX_VALUE;
  const drawn = isLive ? rows.toSorted((a, b) => rank(b) - rank(a)).slice(0, liveBarsMax) : rows.slice(0, barsMax);
  const most = amounts.map((amount) => Math.max(...drawn.map((row) => Math.abs(amountOf(row[amount]) ?? 0))) || 1);
  return (
    <div class="bars" role="img" aria-label="The rows below, as bars" style={{ '--amounts': amounts.length }}>
      <span class="soft">{rows.length > drawn.length && `${isLive ? 'top' : 'first'} ${drawn.length}`}</span>
      {amounts.map((amount) => (
        <span class="soft">{columns[amount]!.name}</span>
      ))}
      {drawn.map((row) => (
        <>
          <span>{nameOf(row, plan).slice(0, 100)}</span>
          {amounts.map((amount, i) => {
            const value = amountOf(row[amount]);
            const color = value !== null && value < 0 ? '--bad' : looks[i]!.color;
            return (
              <span>
                <i style={{ '--share': Math.abs(value ?? 0) / most[i]!, background: `var(${color})` }} />
                {value !== null && rough(value)}
              </span>
            );
          })}
        </>
      ))}
    </div>
  );
}

export function RowChart(props: Props) {
  const View = { time: Lines, number: Lines, bars: Bars, trail: Trail }[props.plan.kind];
  return <View {...props} />;
}
