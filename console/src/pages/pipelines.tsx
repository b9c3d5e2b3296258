/// Lists functions and triggers, and shows the definition and the log of one.
import type { PageProps } from '../frame';
import { get, useAnswer } from '../node';
import { Command, Empty, type Level, State, Trouble, Waiting } from '../parts/small';
import { type Column, Table } from '../parts/Table';
import { to } from '../route';
import { count, plural, word } from '../text';

interface Pipeline {
  name: string;
  kind: 'function' | 'trigger';
  state: string;
  error: string | null;
  owner: string | null;
  input: string | null;
  rule: string | null;
  target: string;
  lag: number | null;
  delivered: number | null;
  missed: number | null;
  rule_errors: number | null;
}

const refreshMs = 3000;
const linesShown = 200;

const states: Record<string, [Level, string]> = {
  running: ['ok', 'Running'],
  ready: ['ok', 'Ready'],
  starting: ['idle', 'Starting'],
  paused: ['idle', 'Paused'],
  mirrored: ['idle', 'Mirrored'],
  retrying: ['warn', 'Retrying'],
  invalid: ['bad', 'Invalid'],
};

const topicOf = ({ name, kind }: Pipeline) => `${name}.${kind}`;

function stateOf({ state }: Pipeline) {
  const [level, label] = states[state] ?? ['idle', 'Unknown'];
  return <State is={level}>{label}</State>;
}

const figure = (name: string, read: (row: Pipeline) => number | null): Column<Pipeline> => ({
  name,
  width: '90px',
  isNumber: true,
  isMinor: true,
  order: (row) => read(row) ?? -1,
  cell: (row) => (read(row) === null ? '' : count(read(row)!)),
});

const columns: Column<Pipeline>[] = [
  { name: 'Name', width: '1fr', isData: true, order: (row) => row.name, cell: (row) => row.name },
  { name: 'Kind', width: '80px', isMinor: true, order: (row) => row.kind, cell: (row) => row.kind },
  { name: 'State', width: '110px', order: (row) => row.state, cell: stateOf },
];

const wideColumns: Column<Pipeline>[] = [
  { name: 'From', width: '1fr', isData: true, isMinor: true, cell: (row) => row.input },
  { name: 'To', width: '1fr', isData: true, isMinor: true, cell: (row) => row.target },
  figure('Delivered', (row) => row.delivered),
  figure('Lag', (row) => row.lag),
];

function OnePipeline({ pipeline }: { pipeline: Pipeline }) {
  const { name, kind, input, missed, rule_errors } = pipeline;
  const path = `v1/pipelines/${encodeURIComponent(topicOf(pipeline))}`;
  const log = useAnswer((signal) => get<{ time: string; text: string }[]>(path, signal), [], refreshMs);
  const lines = log.value?.slice(-linesShown).reverse() ?? [];
  return (
    <section class="detail" aria-label={name}>
      <div class="line">
        <h2 class="wraps">{name}</h2>
        {stateOf(pipeline)}
        <a class="right small" href={to('pipelines')}>
          Close
        </a>
      </div>
      {pipeline.error && <p class="wraps">{pipeline.error}</p>}
      <p class="wraps">
        {input && [<a href={to('topics', input)}>{input}</a>, ' → ']}
        {pipeline.target}
        {input && <span class="soft">, with the privileges of {pipeline.owner}</span>}
      </p>
      {pipeline.rule && <pre class="json">{pipeline.rule}</pre>}
      {!!missed && <State is="warn">{plural(missed, 'offset')} deleted before being read</State>}
      {!!rule_errors && <State is="warn">{plural(rule_errors, 'record')} skipped after a rule error</State>}
      {pipeline.state === 'paused' && <Command text={`dlog ${kind} resume ${word(name)}`} />}
      <h3>Log, newest first</h3>
      {log.error && <Trouble error={log.error} />}
      <pre class="json">{lines.map(({ time, text }) => `${time}  ${text}\n`)}</pre>
    </section>
  );
}

export default function Pipelines({ item }: PageProps) {
  const { value: all, error } = useAnswer((signal) => get<Pipeline[]>('v1/pipelines', signal), [], refreshMs);
  if (!all) return <Waiting title="Pipelines" error={error} />;
  const open = all.find((row) => topicOf(row) === item);
  const failing = all.filter((row) => row.error).length;
  return (
    <main class="fixed">
      <div class="line">
        <h1>Pipelines</h1>
        <span class="soft">
          {plural(all.length, 'pipeline')}, {failing || 'none'} failing
        </span>
      </div>
      {all.length === 0 ? (
        <Empty
          title="No functions or triggers found"
          command="dlog trigger create large --from orders --if 'value.amount > 1000' --to review"
        >
          A function transforms records with WebAssembly. A trigger sends the records that match a rule to a topic, a
          function or a webhook.
        </Empty>
      ) : (
        <div class={`split fill ${open ? 'open' : ''}`}>
          <Table
            label="Pipelines"
            isLong
            rows={all}
            isOpen={(row) => row === open}
            open={(row) => (location.hash = to('pipelines', topicOf(row)))}
            columns={open ? columns : [...columns, ...wideColumns]}
          />
          {open && <OnePipeline key={item} pipeline={open} />}
        </div>
      )}
    </main>
  );
}
