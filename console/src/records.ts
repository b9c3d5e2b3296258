/// Lists topics and tails or pages through a topic's records.
import { useEffect, useState } from 'preact/hooks';
import type { PageProps } from './frame';
import { type Answer, call, follow, get, type Refusal, settled, useAnswer } from './node';
import type { Bytes, LogRecord, News, RecordPage, Topic } from './shapes';

/// The topics of the moment that the user looks at. Their records go further back than the node's history of the
/// cluster: for such a time these are the topics of today.
export function useTopics({ cluster, trouble }: PageProps): Answer<Topic[] | undefined> {
  const isTooEarly = trouble?.status === 410;
  const today = useAnswer<Topic[] | undefined>(
    async (signal) =>
      isTooEarly
        ? (await (await call('v1/cluster', { signal, headers: { Accept: 'application/json' } })).json()).topics
        : undefined,
    [isTooEarly],
  );
  return isTooEarly ? today : { value: cluster?.topics, error: trouble };
}

/// A live page keeps at most this many records. More would make it slow.
const liveMax = 1000;

export interface Found {
  /// The newest first. Undefined until the node has answered.
  records?: LogRecord[];
  /// Came faster than anybody reads, and were left out.
  passedOver: number;
  unsearched: number;
  silentPartitions: number;
  error?: Refusal;
}

const nothing: Found = { passedOver: 0, unsearched: 0, silentPartitions: 0 };

/// `query` has the parameters of the route. While `isPaused`, the records stay as they are.
export function useRecords(topic: string, query: Record<string, string>, isPaused = false): Found {
  const path = `v1/topics/${encodeURIComponent(topic)}/live?${new URLSearchParams(query)}`;
  const [found, setFound] = useState(nothing);
  useEffect(() => setFound(nothing), [path]);
  useEffect(() => {
    if (isPaused) return;
    const take = (news: News) =>
      setFound(({ records = [], passedOver }) => ({
        records: news.begins ? news.records : [...news.records, ...records].slice(0, liveMax),
        passedOver: news.begins ? 0 : passedOver + news.passed_over,
        unsearched: news.unsearched,
        silentPartitions: news.silent_partitions,
      }));
    return follow(path, take, (error) => setFound((last) => ({ ...last, error })));
  }, [path, isPaused]);
  return found;
}

/// Loads a page. A search may find nothing in the node's time limit, and then continues with the next page.
/// Loads nothing without a `query`, and again when `lastWrite` changes.
export function usePage(
  topic: string,
  query: Record<string, string> | undefined,
  lastWrite: unknown,
): Found & { page?: RecordPage } {
  const pathOf = (parameters: Record<string, string>) =>
    `v1/topics/${encodeURIComponent(topic)}/records?${new URLSearchParams(parameters)}`;
  const path = query ? pathOf(query) : '';
  const [unsearched, setUnsearched] = useState(0);
  const load = async (signal: AbortSignal) => {
    if (!query) return;
    const { from, after, before, ...filter } = query;
    const [side, parameter] = before || from === 'end' ? (['older', 'before'] as const) : (['newer', 'after'] as const);
    const left = `${side}_offsets` as const;
    setUnsearched(0);
    let page = await get<RecordPage>(path, signal);
    while (page.records.length === 0 && page[left] > 0) {
      setUnsearched(page[left]);
      const next = await get<RecordPage>(pathOf({ ...filter, [parameter]: page[side] }), signal);
      page = { ...page, records: next.records, [side]: next[side], [left]: next[left] };
    }
    return page;
  };
  // An error belongs to its page too, so it is part of the value.
  const { value: last } = useAnswer(async (signal) => ({ path, ...(await settled(load(signal))) }), [path, lastWrite]);
  if (last?.path !== path) return { ...nothing, unsearched };
  return { ...nothing, error: last.error, page: last.value, records: last.value?.records };
}

/// Bytes that are no text are shown as SQL writes them.
export const shown = (bytes: Bytes) => (typeof bytes === 'string' ? bytes : `\\x${bytes.hex}`);
