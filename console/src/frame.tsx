/// The layout around every page: navigation, the time travel control and the Ctrl K command palette.
import type { ComponentType } from 'preact';
import { useEffect, useErrorBoundary, useRef, useState } from 'preact/hooks';
import { keep, kept } from './kept';
import { Refusal, useAnswer, useLatest } from './node';
import { Drop } from './parts/Drop';
import { type Choice, Palette } from './parts/Palette';
import { Logo, State, Waiting } from './parts/small';
import { Times } from './parts/Times';
import { change, momentSeen, to, usePlace, usesRecordTime } from './route';
import type { Cluster, Session } from './shapes';
import { clock, moment } from './text';
import { changeTheme } from './theme';

export interface PageProps {
  item: string;
  session: Session;
  /// Undefined until the first response, and for a time that the node has no history for.
  cluster?: Cluster;
  /// The error from loading `cluster`.
  trouble?: Refusal;
}

interface Page {
  name: string;
  group?: string;
  load: () => Promise<{ default: ComponentType<PageProps> }>;
}

const pages = new Map<string, Page>([
  ['', { name: 'Overview', load: () => import('./pages/overview') }],
  ['topics', { name: 'Topics', load: () => import('./pages/topics') }],
  ['groups', { name: 'Groups', load: () => import('./pages/groups') }],
  ['pipelines', { name: 'Pipelines', load: () => import('./pages/pipelines') }],
  ['actors', { name: 'Actors', load: () => import('./pages/actors') }],
  ['schemas', { name: 'Schemas', load: () => import('./pages/schemas') }],
  ['autopilot', { name: 'Autopilot', load: () => import('./pages/autopilot') }],
  ['sql', { name: 'SQL', group: 'Query', load: () => import('./pages/sql') }],
  ['graph', { name: 'Graphs', load: () => import('./pages/graph') }],
  ['running', { name: 'Activity', load: () => import('./pages/running') }],
  ['traces', { name: 'Traces', group: 'Observe', load: () => import('./pages/traces') }],
  ['logs', { name: 'Logs', load: () => import('./pages/logs') }],
  ['metrics', { name: 'Metrics', load: () => import('./pages/metrics') }],
  ['proofs', { name: 'Proofs', group: 'Security', load: () => import('./pages/proofs') }],
  ['federations', { name: 'Federations', load: () => import('./pages/federations') }],
  ['audit', { name: 'Audit log', load: () => import('./pages/audit') }],
  ['access', { name: 'Access control', load: () => import('./pages/access') }],
  ['tenants', { name: 'Tenants', load: () => import('./pages/tenants') }],
  ['compliance', { name: 'Compliance', load: () => import('./pages/compliance') }],
]);

/// Loads a page's script. An upgraded node has different script names, and browsers do not retry a failed import. So on
/// failure the console reloads once the node responds, at most once a minute.
async function load(page: Page): Promise<ComponentType<PageProps>> {
  try {
    return (await page.load()).default;
  } catch {
    const answers = await fetch('.', { method: 'HEAD' }).then(
      ({ ok }) => ok,
      () => false,
    );
    if (answers && Date.now() - kept('reloaded', 0) > 60_000 && keep('reloaded', Date.now())) location.reload();
    throw new Refusal('This page could not be loaded.', { hint: 'Retrying automatically.' });
  }
}

function Shown({ page, ...props }: PageProps & { page: Page }) {
  const { value: View, error } = useAnswer(() => load(page), []);
  const [fault] = useErrorBoundary((thrown) => reportError(thrown));
  if (View && !fault) return <View {...props} />;
  const trouble = fault ? new Refusal('This page failed to render.', { hint: String(fault) }) : error;
  return <Waiting title={page.name} error={trouble} />;
}

/// Shows a notice if the data is stale or the node was upgraded.
function Notice({ cluster, trouble }: Pick<PageProps, 'cluster' | 'trouble'>) {
  const first = useRef<string>(undefined);
  first.current ??= cluster?.page;
  if (cluster && trouble) {
    return (
      <span role="alert">
        <State is="bad">
          {trouble.message} Showing data from {clock(new Date(cluster.time_ms))} UTC.
        </State>
      </span>
    );
  }
  if (!cluster || cluster.page === first.current) return null;
  return (
    <button type="button" onClick={() => location.reload()}>
      The node was upgraded. Reload
    </button>
  );
}

function Pages({ name }: { name: string }) {
  return (
    <nav aria-label="Pages">
      <a class="home" href={to('')}>
        <Logo />
        DLog
      </a>
      {[...pages].map(([page, { name: title, group }]) => (
        <>
          {group && <span class="group">{group}</span>}
          <a href={to(page)} aria-current={page === name ? 'page' : undefined}>
            {title}
          </a>
        </>
      ))}
    </nav>
  );
}

function useControlK(act: () => void): void {
  useEffect(() => {
    const press = (event: KeyboardEvent) => {
      if (event.key !== 'k' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      act();
    };
    addEventListener('keydown', press);
    return () => removeEventListener('keydown', press);
  }, []);
}

export function Frame({ session, signIn, signOut }: { session: Session; signIn: () => void; signOut: () => void }) {
  const { page: asked, item } = usePlace();
  const name = pages.has(asked) ? asked : '';
  const page = pages.get(name)!;
  const at = momentSeen();
  const { value: cluster, error: trouble } = useLatest<Cluster>('v1/cluster');
  const [isFinding, setFinding] = useState(false);
  const [isChoosing, setChoosing] = useState(false);

  useControlK(() => setFinding(true));
  useEffect(() => {
    document.title = `${item || page.name} · DLog`;
  }, [name, item]);

  const choices = (): Choice[] => [
    ...[...pages].map(([address, { name }]) => ({ name, kind: 'page', run: () => to(address) })),
    ...(cluster?.topics ?? []).map(({ name }) => ({ name, kind: 'topic', run: () => to('topics', name) })),
    ...(cluster?.groups ?? []).map(({ id }) => ({ name: id, kind: 'group', run: () => to('groups', id) })),
    { name: 'Toggle dark mode', kind: 'action', run: () => void changeTheme() },
    { name: 'Time travel', kind: 'action', run: () => void setChoosing(true) },
  ];

  return (
    <>
      <Pages name={name} />
      <header class={at ? 'past' : ''}>
        {at && <strong>Time travel: {moment(at) + (usesRecordTime() ? ' (record time)' : '')}</strong>}
        <button type="button" class="find" onClick={() => setFinding(true)}>
          Go to … <kbd>Ctrl K</kbd>
        </button>
        <span class="notice">{!at && <Notice cluster={cluster} trouble={trouble} />}</span>
        <button
          type="button"
          class="plain"
          aria-expanded={isChoosing}
          title="Time travel"
          onClick={() => setChoosing(!isChoosing)}
        >
          {at ? 'Change time' : `${cluster ? clock(new Date(cluster.time_ms)) : '…'} UTC ▾`}
        </button>
        {at && (
          <button type="button" onClick={() => change({ at: '', record_time: '' })}>
            Back to now
          </button>
        )}
        {(session.user !== null || session.ways.length > 0) && (
          <button type="button" class="plain user" onClick={session.user === null ? signIn : signOut}>
            {session.user === null ? 'Sign in' : `Sign out (${session.user})`}
          </button>
        )}
        <button type="button" class="plain" onClick={changeTheme} aria-label="Toggle dark mode">
          ◐
        </button>
        {isChoosing && <Times close={() => setChoosing(false)} />}
      </header>
      <Shown
        key={`${name} ${at?.getTime()} ${usesRecordTime()}`}
        page={page}
        item={item}
        session={session}
        cluster={cluster}
        trouble={trouble}
      />
      {/* A receipt that is dropped on the Proofs page must not be uploaded. */}
      {!at && name !== 'proofs' && <Drop />}
      {isFinding && <Palette choices={choices()} close={() => setFinding(false)} />}
    </>
  );
}
