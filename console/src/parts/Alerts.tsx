/// Shows the firing alerts. Renders nothing if there are no alerting rules or the user may not see them.
import { useState } from 'preact/hooks';
import { useAnswer } from '../node';
import { askApi, type Labels, nameOf } from '../prometheus';
import { to } from '../route';
import { moment, plural } from '../text';
import { State } from './small';

interface Alert {
  labels: Labels;
  annotations: Labels;
  state: string;
  activeAt: string;
}

const alertsAtFirst = 3;
const alertsMax = 100;

async function firing(signal: AbortSignal) {
  const { data } = await askApi<{ alerts: Alert[] }>('alerts', signal);
  const alerts = data.alerts.filter(({ state }) => state === 'firing');
  if (!alerts.length) return [];
  const rules = await askApi<{ groups: { rules: { name: string; query: string }[] }[] }>(
    'rules?type=alert',
    signal,
  ).then(
    ({ data }) => data.groups.flatMap((group) => group.rules),
    () => [],
  );
  // Several rules may have one name, and the alert does not say which is its own.
  const byName = Map.groupBy(rules, ({ name }) => name);
  return alerts
    .map(({ labels: { alertname: name = '', ...labels }, annotations, activeAt }) => ({
      name,
      isCritical: labels.severity === 'critical',
      text: (annotations.summary || nameOf(labels)).slice(0, 300),
      labels: nameOf(labels),
      since: new Date(activeAt),
      query: byName.get(name)?.length === 1 ? byName.get(name)![0]!.query : '',
    }))
    .sort((a, b) => +b.isCritical - +a.isCritical || +b.since - +a.since);
}

type Firing = Awaited<ReturnType<typeof firing>>;

/// Returns the firing alerts. If `isWanted` is false, it returns none and sends no request.
export function useFiring(isWanted: boolean): Firing {
  const { value = [] } = useAnswer(
    async (signal) => (isWanted ? firing(signal) : []),
    [isWanted],
    (last) => (last && isWanted ? 10_000 : 0),
  );
  return isWanted ? value : [];
}

export function Alerts({ alerts }: { alerts: Firing }) {
  const [limit, setLimit] = useState(alertsAtFirst);
  if (!alerts.length) return null;
  return (
    <section class="stack" aria-label="Alerts">
      <div class="line">
        <h2>{plural(alerts.length, 'alert firing', 'alerts firing')}</h2>
        {alerts.length > alertsAtFirst && (
          <button type="button" class="plain" onClick={() => setLimit(limit === alertsMax ? alertsAtFirst : alertsMax)}>
            {limit === alertsMax ? 'Show fewer' : alerts.length > alertsMax ? `Show ${alertsMax}` : 'Show all'}
          </button>
        )}
      </div>
      <ul class="problems">
        {alerts.slice(0, limit).map(({ name, isCritical, text, labels, since, query }) => (
          <li>
            <State is={isCritical ? 'bad' : 'warn'}>{isCritical ? 'critical' : 'firing'}</State>
            <p class="wraps" title={labels}>
              {query ? <a href={to('metrics', '', { query })}>{name}</a> : <strong>{name}</strong>} {text}
            </p>
            <span class="soft small">since {moment(since)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
