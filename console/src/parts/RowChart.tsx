/// Charts a query result. The first column that can be an axis selects the type: lines over time or a number, or one
/// bar per name.
import type { Curve } from '../shapes';
import { isNumber, isTime, type Rows, textOf } from '../statements';
import { count, instant, rough } from '../text';
import { Chart, looks } from './Chart';

const barsMax = 20;

export interface Plan {
  kind: 'time' | 'number' | 'bars';
  /// The places of columns: the axis, the amounts, and one that makes a line for each of its values.
  axis: number;
  amounts: number[];
  split?: number;
}

/// Returns undefined if the rows make no chart.
export function planOf({ columns, rows }: Rows): Plan | undefined {
  const placesOf = (test: typeof isNumber) => columns.flatMap((column, i) => (test(column) ? [i] : []));
  const [time] = placesOf(isTime);
  const [name] = placesOf(({ type }) => type === 'TEXT' || type === 'BOOLEAN');
  // The place of a record is no amount.
  const numbers = placesOf((column) => isNumber(column) && !/^_(partition|offset)$/.test(column.name));
  if (rows.length < 2 || numbers.length === 0) return;
  if (time !== undefined) return { kind: 'time', axis: time, amounts: numbers, split: name };
  if (name !== undefined) return { kind: 'bars', axis: name, amounts: numbers.slice(0, looks.length) };
  if (numbers.length > 1) return { kind: 'number', axis: numbers[0]!, amounts: numbers.slice(1) };
}

function amountOf(value: unknown): number | null {
  const number = value === null ? Number.NaN : Number(textOf(value));
  return Number.isFinite(number) ? number : null;
}

function Lines({ answer: { columns, rows }, plan: { kind, axis, amounts, split } }: { answer: Rows; plan: Plan }) {
  const placeOf = (row: unknown[]) =>
    kind === 'time' ? +instant(textOf(row[axis])) / 1000 : (amountOf(row[axis]) ?? Number.NaN);
  const places = [...new Set(rows.map(placeOf))].filter(Number.isFinite).sort((a, b) => a - b);
  const indexes = new Map(places.map((place, i) => [place, i]));
  const lines = new Map<string, Curve>();
  const leftOut = new Set<string>();
  for (const row of rows) {
    const index = indexes.get(placeOf(row));
    for (const amount of index === undefined ? [] : amounts) {
      const name = [
        split !== undefined && textOf(row[split]).slice(0, 40),
        (split === undefined || amounts.length > 1) && columns[amount]!.name,
      ]
        .filter(Boolean)
        .join(' ');
      if (!lines.has(name) && lines.size < looks.length)
        lines.set(
          name,
          places.map(() => null),
        );
      if (lines.has(name)) lines.get(name)![index!] = amountOf(row[amount]);
      else leftOut.add(name);
    }
  }
  return (
    <>
      <Chart
        label="Result"
        places={places}
        isPlain={kind === 'number'}
        series={[...lines].map(([name, values]) => ({ name, values }))}
      />
      {leftOut.size > 0 && <span class="soft small">{count(leftOut.size)} more series are not shown.</span>}
    </>
  );
}

/// Each amount has a column and a scale of its own.
function Bars({ answer: { columns, rows }, plan: { axis, amounts } }: { answer: Rows; plan: Plan }) {
  const drawn = rows.slice(0, barsMax);
  const most = amounts.map((amount) => Math.max(...drawn.map((row) => Math.abs(amountOf(row[amount]) ?? 0))) || 1);
  return (
    <div class="bars" role="img" aria-label="The rows below, as bars" style={{ '--amounts': amounts.length }}>
      <span class="soft">{rows.length > barsMax && `first ${barsMax}`}</span>
      {amounts.map((amount) => (
        <span class="soft">{columns[amount]!.name}</span>
      ))}
      {drawn.map((row) => (
        <>
          <span>{textOf(row[axis]).slice(0, 100)}</span>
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

export const RowChart = (props: { answer: Rows; plan: Plan }) =>
  props.plan.kind === 'bars' ? <Bars {...props} /> : <Lines {...props} />;
