/// Lists the subjects of the schema registry, and shows their versions.
import type { PageProps } from '../frame';
import { call, parse, useAnswer } from '../node';
import { SearchBox, useSought } from '../parts/SearchBox';
import { Command, Empty, Json, Select, Trouble, Waiting } from '../parts/small';
import { Table } from '../parts/Table';
import { change, momentSeen, to, usePlace } from '../route';
import { lastWord, plural } from '../text';

interface Version {
  version: number;
  id: number;
  schema: string;
  schemaType?: string;
  references?: { name: string; subject: string; version: number }[];
  metadata?: object;
  ruleSet?: object;
}

/// The registry has no time travel.
const read = async <T,>(path: string, signal: AbortSignal): Promise<T> =>
  parse(await (await call(path, { signal })).text());

async function readSubject(subject: string, wanted: string, signal: AbortSignal) {
  const name = encodeURIComponent(subject);
  const [numbers, shown, { compatibilityLevel }, { mode }] = await Promise.all([
    read<number[]>(`subjects/${name}/versions`, signal),
    read<Version>(`subjects/${name}/versions/${encodeURIComponent(wanted)}`, signal),
    read<{ compatibilityLevel: string }>(`config/${name}?defaultToGlobal=true`, signal),
    read<{ mode: string }>(`mode/${name}?defaultToGlobal=true`, signal),
  ]);
  return { numbers, shown, compatibilityLevel, mode };
}

function OneSubject({ subject }: { subject: string }) {
  const wanted = usePlace().query.get('version') ?? 'latest';
  const { value, error } = useAnswer((signal) => readSubject(subject, wanted, signal), [wanted], 10_000);
  const { metadata, ruleSet } = value?.shown ?? {};
  return (
    <section class="detail" aria-label={subject}>
      <div class="line">
        <h2 class="wraps">{subject}</h2>
        <a class="right small" href={to('schemas')}>
          Close
        </a>
      </div>
      {error && <Trouble error={error} />}
      {value && (
        <>
          <div class="line">
            <Select
              label="Version"
              value={String(value.shown.version)}
              set={(version) => change({ version })}
              options={value.numbers.map((number): [string, string] => [String(number), `Version ${number}`])}
            />
            <span class="soft">
              {value.shown.schemaType ?? 'AVRO'}, id {value.shown.id}, compatibility {value.compatibilityLevel}, mode{' '}
              {value.mode}
            </span>
          </div>
          {value.shown.references?.map(({ name, subject, version }) => (
            <a class="wraps" href={to('schemas', subject, { version: String(version) })}>
              Reference {name}: {subject}, version {version}
            </a>
          ))}
          <Json text={value.shown.schema} />
          {(metadata || ruleSet) && <Json text={JSON.stringify({ metadata, ruleSet })} />}
          <Command text={`dlog registry get ${lastWord(subject)} ${value.shown.version}`} />
        </>
      )}
    </section>
  );
}

export default function Schemas({ item }: PageProps) {
  const sought = useSought();
  const { value: subjects, error } = useAnswer((signal) => read<string[]>('subjects', signal), [], 5000);
  if (!subjects) return <Waiting title="Schemas" error={error} />;
  return (
    <main class="fixed">
      <div class="line">
        <h1>Schemas</h1>
        <span class="soft">
          {plural(subjects.length, 'subject')}
          {momentSeen() && '. This page always shows the present.'}
        </span>
      </div>
      {subjects.length > 0 && <SearchBox hint="Filter by subject" isInstant />}
      {subjects.length === 0 && !item ? (
        <Empty title="No schemas found" command="dlog registry register orders-value order.avsc">
          Serializers register Avro, Protobuf and JSON schemas here. Their registry URL is this page's address.
        </Empty>
      ) : (
        <div class={`split fill ${item ? 'open' : ''}`}>
          <Table
            label="Subjects"
            isLong
            rows={subjects
              .filter((name) => name.toLowerCase().includes(sought.toLowerCase()))
              .map((name) => ({ name }))}
            isOpen={({ name }) => name === item}
            open={({ name }) => (location.hash = to('schemas', name, sought ? { find: sought } : {}))}
            columns={[{ name: 'Subject', width: 'minmax(0, 1fr)', isData: true, cell: ({ name }) => name }]}
          />
          {item && <OneSubject key={item} subject={item} />}
        </div>
      )}
    </main>
  );
}
