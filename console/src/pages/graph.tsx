/// Draws the results of property graph and RDF queries. A selected node can be expanded.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { PageProps } from '../frame';
import type { Refusal } from '../node';
import { Drawing } from '../parts/Drawing';
import { Editor } from '../parts/Editor';
import { CloseButton, Empty, Json, RunButton, State, Trouble, Waiting } from '../parts/small';
import { Table } from '../parts/Table';
import { cypher, draw, type Language, nodesMax, type Picture, sparql, type Vertex } from '../pictures';
import { useTopics } from '../records';
import { change, to, usePlace } from '../route';
import { type Rows, textOf } from '../statements';
import { plural } from '../text';

function Found({ answer: { columns, rows }, language }: { answer: Rows; language: Language }) {
  if (rows.length === 0) return <Empty title="Nothing to draw">The query returned no rows.</Empty>;
  return (
    <>
      <p class="soft">These rows contain no graph elements. {language.advice}</p>
      <Table<unknown[]>
        label="Rows"
        isLong
        rows={rows}
        columns={columns.map(({ name }, i) => ({
          name,
          width: 'minmax(120px, 1fr)',
          isData: true,
          cell: (row) => textOf(row[i]).slice(0, 300),
        }))}
      />
    </>
  );
}

function OneGraph({ graph, language, children }: { graph: string; language: Language; children: ComponentChildren }) {
  const given = usePlace().query.get('text');
  const [query, setQuery] = useState(given ?? language.first);
  const [found, setFound] = useState<{ picture: Picture; answer: Rows }>();
  const [error, setError] = useState<Refusal>();
  const [isRunning, setRunning] = useState(false);
  const [chosen, setChosen] = useState<Vertex>();
  const running = useRef<AbortController>(null);

  const find = async (text: string, base?: Picture) => {
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    setRunning(true);
    setError(undefined);
    if (!base) setChosen(undefined);
    await draw(language, graph, text, signal, base).then(setFound, (refusal) => signal.aborted || setError(refusal));
    if (running.current.signal === signal) setRunning(false);
  };
  const run = (text: string) => {
    change({ text: text === language.first ? '' : text }, true);
    find(text);
  };
  useEffect(() => {
    // A query from a link may change the graph, so it waits for the user.
    if (!given) find(query);
    return () => running.current?.abort();
  }, []);

  const picture = found?.picture;
  return (
    <main class="fixed">
      <div class="line">
        <h1>Graphs</h1>
        {children}
        <span class="soft" role="status">
          {language.name}
          {!!picture?.nodes.size && `: ${plural(picture.nodes.size, 'node')}, ${plural(picture.edges.size, 'edge')}`}
        </span>
      </div>
      <Editor label="Query" language={language.name} text={query} change={setQuery} run={run} />
      <div class="line">
        <RunButton isRunning={isRunning} run={() => run(query)} stop={() => running.current!.abort()} />
        {picture?.isCut && (
          <State is="warn">The drawing is limited to {nodesMax} nodes. Narrow the query to see the rest.</State>
        )}
      </div>
      {error && <Trouble error={error} />}
      {found && picture?.nodes.size === 0 && <Found answer={found.answer} language={language} />}
      {!!picture?.nodes.size && (
        <div class={`split fill ${chosen ? 'open' : ''}`}>
          <Drawing picture={picture} chosen={chosen} choose={setChosen} />
          {chosen && (
            <section class="detail" aria-label={chosen.name}>
              <div class="line">
                <h2 class="wraps">{chosen.name.slice(0, 200)}</h2>
                <span class="soft">{chosen.kind}</span>
                <CloseButton close={() => setChosen(undefined)} />
              </div>
              {language.neighbours(chosen) && (
                <div>
                  <button type="button" onClick={() => find(language.neighbours(chosen), picture)}>
                    Expand neighbours
                  </button>
                </div>
              )}
              <Json text={JSON.stringify(chosen.properties).slice(0, 64_000)} />
            </section>
          )}
        </div>
      )}
    </main>
  );
}

export default function Graph(props: PageProps) {
  const { item } = props;
  const { value: topics, error } = useTopics(props);
  const graphs = topics?.filter(({ model }) => model === 'graph' || model === 'facts');
  if (!graphs) return <Waiting title="Graphs" error={error} />;
  const name = item || graphs[0]?.name;
  if (!name) {
    return (
      <main>
        <h1>Graphs</h1>
        <Empty title="No graphs yet" command='dlog sql -c "CREATE GRAPH social"'>
          A graph is a topic whose records are its nodes and relationships. RDF stores (CREATE FACTS) are also shown
          here.
        </Empty>
      </main>
    );
  }
  const language = graphs.find((graph) => graph.name === name)?.model === 'facts' ? sparql : cypher;
  return (
    <OneGraph key={`${name} ${language.name}`} graph={name} language={language}>
      <select
        aria-label="Graph"
        value={name}
        onChange={(event) => (location.hash = to('graph', event.currentTarget.value))}
      >
        {[...new Set([...graphs.map((graph) => graph.name), name])].map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
    </OneGraph>
  );
}
