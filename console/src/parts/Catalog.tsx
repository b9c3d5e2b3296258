/// Lists the tables and their columns beside the SQL editor. Selecting a name inserts it.
import { useState } from 'preact/hooks';
import type { Answer } from '../node';
import { sql } from '../statements';
import { count } from '../text';
import { Trouble } from './small';

const columnsMax = 20_000;
const tablesShown = 100;

export interface Relation {
  name: string;
  /// The name as a statement needs it, in quotes if necessary.
  identifier: string;
  kind: string;
  columns: { name: string; identifier: string; type: string }[];
}

/// `information_schema` omits materialized views, as in PostgreSQL.
const statement = `SELECT CASE nspname WHEN 'public' THEN '' ELSE nspname || '.' END || c.relname AS relname,
  c.oid::regclass::text AS rel, relkind, attname, quote_ident(attname) AS att, format_type(atttypid, NULL) AS type
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid
WHERE nspname NOT IN ('pg_catalog', 'information_schema') AND relkind IN ('r', 'v', 'm', 'f') AND attnum > 0 AND NOT attisdropped
ORDER BY 1, attnum LIMIT ${columnsMax}`;
const kinds: Record<string, string> = { v: 'view', m: 'live view', f: 'external' };
const shortTypes: Record<string, string> = {
  'timestamp with time zone': 'timestamptz',
  'timestamp without time zone': 'timestamp',
  'character varying': 'varchar',
  'double precision': 'double',
};

export async function listRelations(signal: AbortSignal): Promise<Relation[]> {
  type Row = Record<'relname' | 'rel' | 'relkind' | 'attname' | 'att' | 'type', string>;
  const all: Relation[] = [];
  for (const { relname, rel, relkind, attname, att, type } of await sql<Row>(statement, signal)) {
    if (all.at(-1)?.name !== relname)
      all.push({ name: relname, identifier: rel, kind: kinds[relkind] ?? '', columns: [] });
    all.at(-1)!.columns.push({ name: attname, identifier: att, type: shortTypes[type] ?? type });
  }
  return all;
}

interface Props {
  relations: Answer<Relation[]>;
  insert: (identifier: string, isTable: boolean) => void;
}

function Entry({ relation, isMatch, insert }: { relation: Relation; isMatch: boolean; insert: Props['insert'] }) {
  const [choice, setChoice] = useState<boolean>();
  const isOpen = choice ?? isMatch;
  return (
    <li>
      <div>
        <button
          type="button"
          class="plain twig"
          aria-expanded={isOpen}
          aria-label={`Columns of ${relation.name}`}
          onClick={() => setChoice(!isOpen)}
        >
          <svg viewBox="0 0 8 8" aria-hidden="true">
            <path d="M1 0l6 4-6 4z" />
          </svg>
        </button>
        <button type="button" class="name" title={relation.name} onClick={() => insert(relation.identifier, true)}>
          {relation.name}
        </button>
        <span>{relation.kind}</span>
      </div>
      {isOpen && (
        <ul>
          {relation.columns.map(({ name, identifier, type }) => (
            <li>
              <div>
                <button type="button" class="name" title={name} onClick={() => insert(identifier, false)}>
                  {name}
                </button>
                <span>{type}</span>
              </div>
            </li>
          ))}
        </ul>
      )}
    </li>
  );
}

export function Catalog({ relations: { value: all, error }, insert }: Props) {
  const [sought, setSought] = useState('');
  if (!all) return error ? <Trouble error={error} /> : null;
  if (all.length === 0) return <p class="soft">No tables yet. Drop a CSV, JSON or Parquet file here to create one.</p>;
  const matches = ({ name }: { name: string }) => name.toLowerCase().includes(sought.toLowerCase());
  const found = all.filter((relation) => matches(relation) || relation.columns.some(matches));
  const isCut = all.reduce((sum, { columns }) => sum + columns.length, 0) === columnsMax;
  return (
    <>
      <input
        type="search"
        aria-label="Filter tables and columns"
        placeholder="Filter tables and columns"
        value={sought}
        onInput={(event) => setSought(event.currentTarget.value)}
      />
      <ul class="catalog">
        {found.slice(0, tablesShown).map((relation) => (
          <Entry key={relation.name} relation={relation} isMatch={!matches(relation)} insert={insert} />
        ))}
      </ul>
      <p class="soft small">
        {found.length === 0 ? 'No names match.' : 'Select a name to insert it.'}
        {found.length > tablesShown && ` Filter to see the other ${count(found.length - tablesShown)} tables.`}
        {isCut && ` Only the first ${count(columnsMax)} columns were loaded.`}
      </p>
    </>
  );
}
