/// The status of a materialized view or a continuous query, and the definition of any view.
import { get, useAnswer } from '../node';
import { to } from '../route';
import type { View } from '../shapes';
import { plural } from '../text';
import { type Level, State, Trouble } from './small';

const states: Record<View['state'], [Level, string]> = {
  stored: ['idle', 'Computed on each read'],
  live: ['ok', 'Running'],
  filling: ['warn', 'Filling'],
  waiting: ['warn', 'Waiting for the SQL engine'],
  broken: ['bad', 'Stopped'],
};

export function ViewStatus({ name }: { name: string }) {
  const path = `v1/views/${encodeURIComponent(name)}`;
  const { value: view, error } = useAnswer((signal) => get<View>(path, signal), [], 2000);
  if (error?.status === 403) return <p class="soft small">The status requires the describe-configs privilege.</p>;
  if (!view) return error ? <Trouble error={error} /> : <div class="view-status" />;
  const [level, state] = states[view.state] ?? ['idle', view.state];
  return (
    <section class="view-status" aria-label="Status">
      <div class="line">
        <State is={level}>{view.error ? `${state}: ${view.error}` : state}</State>
        {view.lag !== null && <a href={to('groups', `dlog-view-${name}`)}>Lag {plural(view.lag, 'offset')}</a>}
        {view.errors === 0 && <span class="soft">No errors</span>}
        {!!view.errors && (
          <a href={to('topics', `${name}.errors`)}>
            <State is="warn">{plural(view.errors, 'error')}</State>
          </a>
        )}
        {!!view.late && <a href={to('topics', `${name}.late`)}>{plural(view.late, 'late record')}</a>}
        {!!view.misfits && <State is="warn">{plural(view.misfits, 'record')} with values that read as NULL</State>}
        {!!view.missed && <State is="warn">{plural(view.missed, 'offset')} deleted before being read</State>}
        {view.refresh && (
          <span class="soft">
            Refresh: {view.refresh}
            {view.because && `, because ${view.because}`}
          </span>
        )}
      </div>
      <details>
        <summary>Query</summary>
        <pre class="json">{view.query}</pre>
      </details>
    </section>
  );
}
