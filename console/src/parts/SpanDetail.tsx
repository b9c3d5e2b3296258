/// The details of a span: attributes, events, links, resource and scope.
import type { ComponentChildren } from 'preact';
import { around, within } from '../range';
import { change, to } from '../route';
import type { Line } from '../spans';
import { textOf } from '../statements';
import { literal, useRows } from '../telemetry';
import { clock, count, span } from '../text';
import { CloseButton, State, Trouble } from './small';
import { Attributes, cut, exactly } from './telemetry';

interface Detail {
  kind: string | null;
  status_message: string | null;
  trace_state: string | null;
  attributes: unknown;
  resource: unknown;
  scope: unknown;
  events: unknown;
  links: unknown;
}

interface Props {
  trace: string;
  line: Line;
  traceStart: number;
  /// The query parameters of the link to the trace's logs.
  logs: Record<string, string>;
}

const itemsMax = 128;

/// The events or the links of a span.
function Items({
  title,
  of,
  head,
}: {
  title: string;
  of: unknown;
  head: (item: Record<string, unknown>) => ComponentChildren;
}) {
  if (!Array.isArray(of) || !of.length) return null;
  return (
    <div class="stack">
      <h3>{title}</h3>
      {of
        .slice(0, itemsMax)
        .map((item) => [<div class="wraps small">{head(item ?? {})}</div>, <Attributes of={item?.attributes} />])}
      {of.length > itemsMax && <p class="soft small">and {count(of.length - itemsMax)} more</p>}
    </div>
  );
}

export function SpanDetail({ trace, line, traceStart, logs }: Props) {
  const startMs = Math.floor(line.start_us / 1000);
  const { rows, error, isBusy } = useRows<Detail>(
    `SELECT kind, status_message, trace_state, attributes, resource, scope, events, links FROM dlog_traces
WHERE ${within({ fixed: { from: startMs, until: startMs + 1 }, minutes: 0, isSpecial: true })}
  AND trace_id = ${literal(trace)} AND span_id = ${literal(line.id)} LIMIT 1`,
  );
  const detail = rows?.[0];
  const facts = {
    Service: line.service,
    Kind: detail?.kind,
    Start: `${exactly(line.start_us)}, ${span(line.start_us - traceStart)} into the trace`,
    Duration: span(line.duration_us),
    Span: line.id,
    Parent: line.parent_id,
    'Trace state': detail?.trace_state,
  };
  return (
    <section class="detail" aria-label="Span" aria-busy={isBusy} tabIndex={0}>
      <div class="line">
        <h2 class="wraps">{line.name.trim() || line.id}</h2>
        <CloseButton close={() => change({ span: '' }, true)} />
      </div>
      {line.is_failed && <State is="bad">{cut(detail?.status_message || 'error')}</State>}
      <dl class="facts">
        {Object.entries(facts).map(([name, value]) => value && [<dt>{name}</dt>, <dd>{cut(value)}</dd>])}
      </dl>
      <a href={to('logs', '', { ...logs, span: line.id })}>Logs for this span</a>
      {error && <Trouble error={error} />}
      <Attributes title="Attributes" of={detail?.attributes} />
      <Items
        title="Events"
        of={detail?.events}
        head={({ timestamp, name }) => [
          <span class="data soft">{clock(new Date(textOf(timestamp ?? '')), 12)} </span>,
          <strong>{cut(textOf(name ?? ''))}</strong>,
        ]}
      />
      <Items
        title="Links"
        of={detail?.links}
        head={({ trace_id, span_id }) =>
          typeof trace_id === 'string' && (
            <a
              class="data"
              href={to('traces', trace_id.toWellFormed(), {
                span: textOf(span_id ?? ''),
                ...around(line.start_us, line.start_us, 1440),
              })}
            >
              {cut(trace_id)}
            </a>
          )
        }
      />
      <Attributes title="Resource" of={detail?.resource} />
      <Attributes title="Scope" of={detail?.scope} />
    </section>
  );
}
