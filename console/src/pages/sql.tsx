/// The SQL editor, with results as rows or a chart. History and drafts are stored in the browser.
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { PageProps } from '../frame';
import { keep, kept } from '../kept';
import { call, Refusal, useAnswer } from '../node';
import { Catalog, listRelations } from '../parts/Catalog';
import { Editor } from '../parts/Editor';
import { planOf, RowChart } from '../parts/RowChart';
import { OneRow, RowTable } from '../parts/RowTable';
import { Copy, Empty, RunButton, State, Tabs, Trouble } from '../parts/small';
import { asOf, change, queryNow, usePlace } from '../route';
import { ask, type Rows } from '../statements';
import { isSubscription, keyOf, type Subscribed, subscribe } from '../subscription';
import { clock, count, plural, span } from '../text';

interface Run {
  text: string;
  time_ms: number;
  /// In words.
  outcome: string;
  isFailed?: boolean;
}

interface Result {
  /// The statement that was run. The editor may have another by now.
  text?: string;
  answer?: Rows;
  /// The result of SUBSCRIBE, which is shown while the statement runs.
  live?: Subscribed;
  error?: Refusal;
  took_ms?: number;
  /// Set while it runs.
  rowsSoFar?: number;
  isStopped?: boolean;
}

const historyMax = 200;
const lettersShown = 64_000;
/// Statements with a password go neither into the browser's memory nor into the address.
const hasPassword = (text: string) => /\b(user|role)\b.*\bpassword\b|\bpassword\s*'/is.test(text);

/// Each user has a draft and a history, which all windows share.
function useNotes(user: string) {
  const [names] = useState({ draft: `draft of ${user}`, history: `history of ${user}` });
  const [history, setHistory] = useState(() => kept<Run[]>(names.history, []));
  const [text, setText] = useState(() => kept(names.draft, ''));
  const note = (run: Omit<Run, 'time_ms'>) => {
    if (hasPassword(run.text) || run.text.length > lettersShown) return;
    const others = kept<Run[]>(names.history, history).filter((other) => other.text !== run.text);
    const all = [{ ...run, time_ms: Date.now() }, ...others].slice(0, historyMax);
    keep(names.history, all);
    setHistory(all);
  };
  const write = (written: string) => {
    keep(names.draft, hasPassword(written) ? '' : written);
    setText(written);
    // A reload must bring this text back, and not the one that the address has.
    if (written !== queryNow().get('text')) change({ text: '' }, true);
  };
  /// Replaces the editor's text. If the old text was never run, it is saved in the history first.
  const replace = (other: string) => {
    if (text.trim() && text !== other && !history.some((run) => run.text === text)) note({ text, outcome: 'not run' });
    write(other);
  };
  return { text, history, note, write, replace };
}

const History = ({ history, use }: { history: Run[]; use: (text: string) => void }) => (
  <>
    {history.length === 0 && <p class="soft">Statement history is stored only in this browser.</p>}
    {history.map((run) => (
      <div key={run.text}>
        <div class="line small soft">
          {run.isFailed ? <State is="bad">{run.outcome}</State> : <span>{run.outcome}</span>}
          <span>{clock(new Date(run.time_ms))}</span>
          <span class="right">
            <button type="button" class="plain" onClick={() => use(run.text)}>
              Reuse
            </button>
            <Copy text={run.text} />
          </span>
        </div>
        <code class="wraps">{run.text.slice(0, 400)}</code>
      </div>
    ))}
  </>
);

/// The statement runs again for it.
async function download(text: string, type: string, name: string) {
  const response = await call(asOf('v1/sql'), { method: 'POST', body: text, headers: { Accept: type } });
  const file = await response
    .blob()
    .catch(() => Promise.reject(new Refusal('The statement failed before the download completed.')));
  const link = document.createElement('a');
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}

function outcomeOf({ columns, rows, end, error }: Rows): string {
  if (end && columns.length === 0)
    return /^(INSERT|UPDATE|DELETE|MERGE)/.test(end.command)
      ? `${end.command}, ${plural(end.rows, 'row')}`
      : end.command;
  return plural(rows.length, 'row') + (end ? '' : error ? ', then failed' : ' (truncated)');
}

function Status({ live, answer, rowsSoFar, isStopped, took_ms }: Result) {
  const isRunning = rowsSoFar !== undefined;
  // Screen readers announce the state, but not each change of the counts.
  return (
    <span class="soft line">
      <span role="status">
        {isRunning && live && <State is="ok">live</State>}
        {isRunning && !live && `${rowsSoFar ? plural(rowsSoFar, 'row') : 'Running'} … Leaving this page cancels it.`}
        {isStopped && 'stopped'}
        {answer && `${outcomeOf(answer)} in ${span(took_ms! * 1000)}`}
      </span>
      {live && `${live.isCut ? 'newest ' : ''}${plural(live.rows.length, 'row')}, ${plural(live.changes, 'change')}`}
    </span>
  );
}

export default function Sql({ session }: PageProps) {
  const { query } = usePlace();
  const [given, side] = [query.get('text'), query.get('side') ?? ''];
  const { text, history, note, write, replace } = useNotes(session.user ?? '');
  const [result, setResult] = useState<Result>({});
  const [isChart, setChart] = useState(false);
  const [chosen, setChosen] = useState<unknown[]>();
  const running = useRef<AbortController>(null);
  const insert = useRef<(word: string) => void>(null);
  const { answer, live } = result;
  const relations = useAnswer(listRelations, [/^(CREATE|ALTER|DROP)/.test(answer?.end?.command ?? '') && answer]);
  const tables = useMemo(
    () =>
      Object.fromEntries((relations.value ?? []).map(({ name, columns }) => [name, columns.map((one) => one.name)])),
    [relations.value],
  );

  // A link only brings its statement. It never runs one.
  useLayoutEffect(() => void (given && given !== text && given !== result.text && replace(given)), [given]);
  useEffect(() => () => running.current?.abort(), []);

  const run = async (text: string) => {
    if (!text.trim()) return;
    running.current?.abort();
    running.current = new AbortController();
    const { signal } = running.current;
    const start = performance.now();
    const watch = ({ length }: unknown[]) => {
      setResult({ text, rowsSoFar: length });
      return true;
    };
    watch([]);
    setChosen(undefined);
    change({ text: hasPassword(text) || text.length > 8000 ? '' : text }, true);
    const showLive = (live: Subscribed) => {
      if (running.current!.signal !== signal) return;
      const { error } = live;
      setResult({ text, live, error, isStopped: signal.aborted, rowsSoFar: error || signal.aborted ? undefined : 0 });
    };
    try {
      if (isSubscription(text)) {
        note({ text, outcome: 'subscribed' });
        setChart(true);
        return await subscribe(text, signal, showLive);
      }
      const rows = await ask('v1/sql', text, { signal, watch });
      const took_ms = performance.now() - start;
      note({ text, outcome: `${outcomeOf(rows)}, ${span(took_ms * 1000)}`, isFailed: !!rows.error });
      setResult({ text, answer: rows, error: rows.error, took_ms });
      setChart(/\bGROUP BY\b/i.test(text));
    } catch (error) {
      note({ text, outcome: signal.aborted ? 'stopped' : 'failed', isFailed: !signal.aborted });
      if (running.current.signal === signal)
        setResult(signal.aborted ? { text, isStopped: true } : { text, error: error as Refusal });
    }
  };
  const save = (type: string, name: string) =>
    download(result.text!, type, name).catch((error) => setResult({ ...result, error }));

  const shown = live ?? answer;
  const chart = useMemo(() => {
    const plan = shown && planOf(shown, !!live);
    // The highest bars may be among the rows that were dropped.
    if (live?.isCut && plan?.kind === 'bars') return;
    return plan && <RowChart answer={shown} plan={plan} isLive={!!live} />;
  }, [shown]);
  const row = live ? live.rows.find((one) => chosen && keyOf(one) === keyOf(chosen)) : chosen;
  const insertName = (name: string, isTable: boolean) =>
    insert.current!(isTable && !text.trim() ? `SELECT * FROM ${name} LIMIT 100` : name);
  const isRunning = result.rowsSoFar !== undefined;
  const isCut = answer && !answer.end && !answer.error;
  // A statement that changes something must not run twice.
  const hasFiles =
    !!answer?.rows.length &&
    !answer.error &&
    /^[\s(]*(SELECT|FROM|TABLE|VALUES|WITH)\b/i.test(result.text!) &&
    (answer.end?.command ?? 'SELECT') === 'SELECT';
  return (
    <main class="fixed">
      <h1 class="hidden">SQL</h1>
      <div class={`split fill open ${row || side ? '' : 'slim'}`}>
        <div class="stack scrolls">
          <Editor
            label="Statement"
            text={text}
            change={write}
            run={run}
            tables={tables}
            insert={insert}
            position={result.error?.position}
          />
          <div class="line">
            <RunButton isRunning={isRunning} run={() => run(text)} stop={() => running.current!.abort()} />
            <Status {...result} />
            <span class="line right">
              {chart && (
                <button type="button" onClick={() => setChart(!isChart)}>
                  {isChart ? 'Hide chart' : 'Show chart'}
                </button>
              )}
              {hasFiles && (
                <>
                  <button type="button" class="plain" onClick={() => save('text/csv', 'rows.csv')}>
                    CSV
                  </button>
                  <button
                    type="button"
                    class="plain"
                    onClick={() => save('application/vnd.apache.parquet', 'rows.parquet')}
                  >
                    Parquet
                  </button>
                </>
              )}
            </span>
          </div>
          {result.error && <Trouble error={result.error} />}
          {answer?.warning && <p role="note">Warning: {answer.warning}</p>}
          {isCut && (
            <State is="warn">
              {answer.rows.length
                ? `Showing the first ${count(answer.rows.length)} rows. Downloads contain all rows.`
                : 'The first row is too large to display. Select part of it, such as left(_value, 1000).'}
            </State>
          )}
          {isChart && chart}
          {!!shown?.columns.length && (
            <RowTable key={live ? result.text : answer} label="Rows" answer={shown} chosen={row} choose={setChosen} />
          )}
          {!result.text && (
            <Empty title="Every topic is a table" command='dlog sql -c "SELECT * FROM orders LIMIT 10"'>
              Enter a statement, or select a table. Put SUBSCRIBE before a query to watch its result change. Any
              PostgreSQL client can run the same statements.
            </Empty>
          )}
        </div>
        {shown && row ? (
          <OneRow answer={shown} row={row} close={() => setChosen(undefined)} />
        ) : (
          <aside class="detail" aria-label={side ? 'History' : 'Tables'}>
            <Tabs name="side" now={side} all={{ '': 'Tables', history: 'History' }} />
            {side ? <History history={history} use={replace} /> : <Catalog relations={relations} insert={insertName} />}
          </aside>
        )}
      </div>
    </main>
  );
}
