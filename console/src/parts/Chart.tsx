/// A line chart over a time or numeric axis, in the theme's colours.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { Curve } from '../shapes';
import { clock, day, moment, rough } from '../text';

interface Props {
  label: string;
  /// Ascending: seconds since 1970, unless `isPlain`.
  places: number[];
  isPlain?: boolean;
  series: { name: string; values: Curve }[];
  height?: number;
  /// Null interrupts a line. Otherwise the line goes on to the next value.
  hasGaps?: boolean;
  /// More lines, thin and without names.
  others?: Curve[];
  /// Controls that are shown before the legend.
  children?: ComponentChildren;
}

const dark = matchMedia('(prefers-color-scheme: dark)');
/// The second line differs by its dashes too.
export const looks = [
  { color: '--accent' },
  { color: '--warn', dash: [6, 4] },
  { color: '--ok', dash: [2, 3] },
  { color: '--bad', dash: [10, 3] },
];

/// Times as on the rest of the page: 24 hours, in UTC.
const tick = (seconds: number, step: number) => {
  const time = new Date(seconds * 1000);
  if (step >= 86_400 * 28) return day(time).slice(0, 7);
  return seconds % 86_400 === 0 ? day(time).slice(5) : clock(time, step < 60 ? 8 : 5);
};

/// A colour of the style sheet as the canvas needs it: `light-dark()` resolved.
function ink(name: string): string {
  const probe = document.body.appendChild(document.createElement('i'));
  probe.style.color = `var(${name})`;
  const color = getComputedStyle(probe).color;
  probe.remove();
  return color;
}

/// The indexes of the values that have a gap on both sides. No line would show them.
const lonely = (values: ArrayLike<number | null | undefined>) =>
  Array.from(values, (_, i) => i).filter(
    (i) => values[i] !== null && (values[i - 1] ?? values[i + 1] ?? null) === null,
  );

export function Chart({ label, places, isPlain, series, height = 190, hasGaps, others = [], children }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [theme, setTheme] = useState(0);
  const [pointed, setPointed] = useState<number | null>(null);

  useEffect(() => {
    const redraw = () => setTheme((count) => count + 1);
    const observer = new MutationObserver(redraw);
    observer.observe(document.documentElement, { attributeFilter: ['data-theme'] });
    dark.addEventListener('change', redraw);
    return () => {
      observer.disconnect();
      dark.removeEventListener('change', redraw);
    };
  }, []);

  // The named lines come last, so they are drawn over the others.
  const data = (): uPlot.AlignedData => [places, ...others, ...series.map(({ values }) => values)];
  const names = series.map(({ name }) => name).join();
  useEffect(() => {
    const soft = ink('--soft');
    const axis = { stroke: soft, font: '12px Text', ticks: { show: false }, grid: { stroke: ink('--rule'), width: 1 } };
    const points: uPlot.Series.Points = hasGaps
      ? { show: false, filter: (self, i) => lonely(self.data[i]!) }
      : { show: places.length < 3 };
    const faint = ink('--edge');
    const options: uPlot.Options = {
      width: box.current!.clientWidth,
      height,
      tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), 'Etc/UTC'),
      cursor: { y: false, drag: { x: false }, points: { size: 6 } },
      hooks: { setCursor: [({ cursor }) => setPointed(cursor.idx ?? null)] },
      axes: [
        {
          ...axis,
          grid: { show: false },
          size: 28,
          space: 70,
          values: (_, ticks, __, ___, step) => ticks.map((place) => (isPlain ? rough(place) : tick(place, step))),
        },
        { ...axis, size: 54, values: (_, ticks) => ticks.map(rough) },
      ],
      scales: {
        x: { time: !isPlain },
        y: { range: (_, least, most) => [Math.min(least, 0) * 1.08, Math.max(most, 0) * 1.08 || 1] },
      },
      series: [
        {},
        ...others.map(() => ({ stroke: faint, width: 0.5, spanGaps: !hasGaps, points })),
        ...series.map(({ name }, i) => {
          const { color, dash } = looks[i % looks.length]!;
          return {
            label: name,
            stroke: ink(color),
            width: 1.5,
            dash,
            spanGaps: !hasGaps,
            points,
          };
        }),
      ],
    };
    plot.current = new uPlot(options, data(), box.current!);
    const observer = new ResizeObserver(() => plot.current?.setSize({ width: box.current?.clientWidth ?? 0, height }));
    observer.observe(box.current!);
    return () => {
      observer.disconnect();
      plot.current?.destroy();
    };
  }, [names, others.length, theme, isPlain]);
  useEffect(() => plot.current?.setData(data()), [places, series]);

  const last = series
    .map(({ name, values }) => `${name} ${rough(values.findLast((value) => value !== null) ?? 0)}`)
    .join(', ');
  const place = pointed === null ? undefined : places[pointed];
  return (
    <div class="chart">
      <div class="line small">
        {children}
        {series.map(({ name, values }, i) => (
          <span class="state" aria-hidden="true" style={{ color: `var(${looks[i % looks.length]!.color})` }}>
            <svg viewBox="0 0 18 10" style={{ width: '18px' }}>
              <line
                x2="18"
                y1="5"
                y2="5"
                stroke="currentColor"
                stroke-width="2"
                stroke-dasharray={looks[i % looks.length]!.dash?.join(' ')}
              />
            </svg>
            {name}
            {pointed !== null && typeof values[pointed] === 'number' && <strong>{rough(values[pointed])}</strong>}
          </span>
        ))}
        {place !== undefined && <span class="soft right">{isPlain ? place : moment(new Date(place * 1000))}</span>}
      </div>
      <div ref={box} role="img" aria-label={`${label}. Latest values: ${last}.`} />
    </div>
  );
}
