/// Queries the node through the Prometheus HTTP API, as Grafana does.
import { call, Refusal } from './node';
import { minute, type Range } from './range';
import type { Curve } from './shapes';

export type Labels = Record<string, string>;

export interface Series {
  /// With all its labels.
  id: string;
  /// With the labels that tell it from the others.
  name: string;
  /// A value for each time. It is null where the series has none, or one that no chart can show.
  values: Curve;
  /// Of all its values, also the infinite ones. They are NaN if it has no others.
  least: number;
  most: number;
  last: number;
}

export interface Curves {
  /// Seconds since 1970.
  times: number[];
  /// The highest first.
  series: Series[];
  /// The name and labels that all of several series have, or ''.
  shared: string;
  hasMore: boolean;
  warnings: string[];
}

export interface Metric {
  name: string;
  type: string;
  help: string;
}

const steps = 240;
export const seriesMax = 1000;
export const namesMax = 20_000;
const lettersMax = 32_000_000;

/// A query goes by POST, so that it is in no proxy's log.
export async function askApi<T>(path: string, signal: AbortSignal, form?: Labels) {
  const response = await call(`api/v1/${path}`, {
    signal,
    ...(form && { method: 'POST', body: new URLSearchParams(form) }),
  });
  const pieces = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  for (let piece = await pieces.read(); !piece.done; piece = await pieces.read()) {
    text += piece.value;
    if (text.length <= lettersMax) continue;
    await pieces.cancel();
    throw new Refusal('The result is too large to display.', {
      status: 413,
      hint: 'Use sum by (…) or topk(10, …).',
    });
  }
  return JSON.parse(text) as { data: T; warnings?: string[] };
}

function secondsOf({ fixed, minutes }: Range): [number, number] {
  const until = fixed?.until ?? Date.now();
  return [Math.min(fixed?.from ?? until - minutes * minute, until) / 1000, until / 1000];
}

export function nameOf({ __name__: name = '', ...labels }: Labels): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}=${JSON.stringify(value)}`);
  return pairs.length || !name ? `${name}{${pairs.join(', ')}}` : name;
}

/// For sorting: NaN comes below all numbers.
export const rank = (value: number) => (Number.isNaN(value) ? -Infinity : value);

export async function queryRange(query: string, range: Range, signal: AbortSignal): Promise<Curves> {
  const [from, end] = secondsOf(range);
  const step = Math.max(Math.round((end - from) / steps), 1);
  const count = Math.floor((end - from) / step + 1e-6);
  const start = end - count * step;
  const form = { query, start: start.toFixed(3), end: end.toFixed(3), step: `${step}`, limit: `${seriesMax + 1}` };
  type Matrix = { result: { metric: Labels; values?: [number, string][]; histograms?: unknown[] }[] };
  const { data, warnings = [] } = await askApi<Matrix>('query_range', signal, form);

  if (data.result.some(({ histograms }) => histograms))
    warnings.push('Native histograms are not charted. Use histogram_quantile(0.99, …) or histogram_count(…).');
  const found = data.result.slice(0, seriesMax).filter(({ values }) => values);
  const shared = Object.entries(found[0]?.metric ?? {}).filter(
    ([label, value]) => found.length > 1 && found.every(({ metric }) => metric[label] === value),
  );
  const isShared = new Set(shared.map(([label]) => label));
  const series = found.map(({ metric, values: points = [] }) => {
    const name = nameOf(Object.fromEntries(Object.entries(metric).filter(([label]) => !isShared.has(label))));
    const one: Series = {
      id: nameOf(metric),
      name,
      values: Array(count + 1).fill(null),
      least: NaN,
      most: NaN,
      last: NaN,
    };
    for (const [time, text] of points) {
      const value = Number(text.replace('Inf', 'Infinity'));
      // The chart's axis needs room above the highest value.
      if (Math.abs(value) < 1e300) one.values[Math.round((time - start) / step)] = value;
      if (Number.isNaN(one.least) || value < one.least) one.least = value;
      if (Number.isNaN(one.most) || value > one.most) one.most = value;
      one.last = value;
    }
    return one;
  });
  series.sort((a, b) => +(rank(a.most) < rank(b.most)) - +(rank(a.most) > rank(b.most)));
  const times = Array.from({ length: count + 1 }, (_, i) => start + i * step);
  return {
    times,
    series,
    shared: shared.length ? nameOf(Object.fromEntries(shared)) : '',
    hasMore: data.result.length > seriesMax,
    warnings,
  };
}

/// The metrics that have samples in the range.
export async function listMetrics(range: Range, signal: AbortSignal): Promise<Metric[]> {
  const [start, end] = secondsOf(range).map((seconds) => seconds.toFixed(3));
  const [names, known] = await Promise.all([
    askApi<string[]>(`label/__name__/values?start=${start}&end=${end}&limit=${namesMax}`, signal),
    // Types and descriptions are in a topic of their own, which the user may not be allowed to read.
    askApi<Record<string, Omit<Metric, 'name'>[]>>(`metadata?limit=${namesMax}`, signal).catch(() => ({ data: {} })),
  ]);
  const about = new Map(Object.entries<Omit<Metric, 'name'>[]>(known.data));
  return names.data.slice(0, namesMax).map((name) => {
    const { type = '', help = '' } =
      (about.get(name) ?? about.get(name.replace(/_(bucket|sum|count|total)$/, '')))?.[0] ?? {};
    return { name, type, help };
  });
}

/// A metric's name as PromQL writes it.
export const selectorOf = (name: string) =>
  /^[a-z_:][\w:]*$/i.test(name) ? name : `{__name__=${JSON.stringify(name)}}`;

/// Returns the most useful query for a metric. A counter's own value only says how long its process has run.
export function firstQueryOf({ name, type }: Metric): string {
  const rate = `rate(${selectorOf(name)}[5m])`;
  if (type === 'gauge') return selectorOf(name);
  if (name.endsWith('_bucket')) return `histogram_quantile(0.99, sum by (le) (${rate}))`;
  const isSuffixed = /_(total|sum|count)$/.test(name);
  if (type === 'histogram' && !isSuffixed) return `histogram_quantile(0.99, sum(${rate}))`;
  return type === 'counter' || isSuffixed ? rate : selectorOf(name);
}
