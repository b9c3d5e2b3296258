/// Chooses between a page's substring search and a full-text query on an indexed column. A substring can lie inside a
/// word or in any column, so an index cannot serve the substring search itself.
import { useAnswer } from '../node';
import { change, usePlace } from '../route';
import { named, quoted, sql } from '../statements';
import { literal } from '../telemetry';

/// A column's name is in the URL parameter `words`, and its index's analyzer in `analyzer`. Returns the SQL condition
/// for the query, or an empty string in a substring search.
export function useFullText(query: string): string {
  const parameters = usePlace().query;
  const [column, analyzer] = [parameters.get('words'), parameters.get('analyzer') ?? 'simple'];
  return column && query.trim() ? `matches(${named(column)}, ${literal(query)}, ${literal(analyzer)})` : '';
}

const definition = / USING fulltext \((?:"((?:[^"]|"")+)"|([^")]+))\)(?: WITH \(analyzer='(\w+)'\))?$/;

/// Renders nothing for a table without a fulltext index.
export function SearchMode({ table }: { table: string }) {
  const { query } = usePlace();
  const statement = `SELECT indexdef FROM pg_indexes WHERE tablename = ${quoted(table)} ORDER BY indexname`;
  const { value = [] } = useAnswer((signal) => sql<{ indexdef: string }>(statement, signal, true), [table]);
  const indexes = value.flatMap(({ indexdef }) => {
    const parts = definition.exec(indexdef);
    return parts ? [{ words: parts[1]?.replaceAll('""', '"') ?? parts[2]!, analyzer: parts[3] ?? 'simple' }] : [];
  });
  // A link may name an index that has been dropped since. Its query still works, and has to be visible.
  const chosen = { words: query.get('words') ?? '', analyzer: query.get('analyzer') ?? 'simple' };
  const isChosen = (each: typeof chosen) => each.words === chosen.words && each.analyzer === chosen.analyzer;
  if (chosen.words && !indexes.some(isChosen)) indexes.push(chosen);
  if (indexes.length === 0) return null;
  return (
    <select
      aria-label="Search mode"
      value={indexes.findIndex(isChosen)}
      onChange={(event) => change(indexes[Number(event.currentTarget.value)] ?? { words: '', analyzer: '' })}
    >
      <option value={-1}>Substring</option>
      {indexes.map(({ words, analyzer }, i) => (
        <option value={i}>{`Full text in ${words}${analyzer === 'simple' ? '' : ` (${analyzer})`}`}</option>
      ))}
    </select>
  );
}
