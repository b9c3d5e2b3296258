/// Small components shared by all pages.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Refusal } from '../node';
import { change } from '../route';
import type { Curve } from '../shapes';

export type Level = 'ok' | 'warn' | 'bad' | 'idle';

/// Each level has a shape of its own, for those who see no colours.
const shapes: Record<Level, string> = {
  ok: 'M5 0a5 5 0 1 0 .01 0z',
  warn: 'M5 0l5 10H0z',
  bad: 'M0 0h10v10H0z',
  idle: 'M0 4h10v2H0z',
};

export const State = ({ is, children }: { is: Level; children?: ComponentChildren }) => (
  <span class={`state ${is}`}>
    <svg viewBox="0 0 10 10" aria-hidden="true">
      <path d={shapes[is]} />
    </svg>
    {children}
  </span>
);

export const Logo = () => (
  <svg class="logo" viewBox="0 0 20 20" aria-hidden="true">
    <path d="M2 3h9v3H2zM2 8.5h16v3H2zM2 14h12v3H2z" />
  </svg>
);

export function Copy({ text, children = 'Copy' }: { text: string; children?: string }) {
  const [isDone, setDone] = useState(false);
  const copy = async () => {
    await navigator.clipboard.writeText(text);
    setDone(true);
    setTimeout(setDone, 1500, false);
  };
  // Browsers have a clipboard only for pages that came by HTTPS, or from their own machine.
  if (!navigator.clipboard) return null;
  return (
    <button type="button" class="plain" onClick={copy}>
      {isDone ? 'Copied' : children}
    </button>
  );
}

/// Shows a command for the terminal, with a button that copies it.
export const Command = ({ text }: { text: string }) => (
  <div class="command">
    {/* Browsers would break a line after the hyphen of an option. */}
    <code title={text}>{text.split(/(?<= )(-\S+)/).map((part, i) => (i % 2 ? <span>{part}</span> : part))}</code>
    <Copy text={text} />
  </div>
);

export const Trouble = ({ error }: { error: Refusal }) => (
  <div class="problem" role="alert">
    <State is="bad">{error.message}</State>
    {error.hint && <span>{error.hint}</span>}
    {error.earliest && (
      <button type="button" onClick={() => change({ at: error.earliest })}>
        Go to the earliest time
      </button>
    )}
  </div>
);

/// A page that cannot show anything yet, or not at all.
export const Waiting = ({ title, error }: { title: string; error?: Refusal }) => (
  <main aria-busy={!error}>{error && [<h1>{title}</h1>, <Trouble error={error} />]}</main>
);

/// Runs the editor's statement, or stops it while it runs.
export const RunButton = ({ isRunning, run, stop }: { isRunning: boolean; run: () => void; stop: () => void }) => (
  <>
    <button type="button" class={isRunning ? '' : 'main'} onClick={isRunning ? stop : run}>
      {isRunning ? 'Stop' : 'Run'}
    </button>
    <kbd>Ctrl Enter</kbd>
  </>
);

/// Closes a panel of details. It stands at the end of the panel's heading.
export const CloseButton = ({ close }: { close: () => void }) => (
  <button type="button" class="plain right" onClick={close}>
    Close
  </button>
);

/// A field of a form.
export const Field = ({
  label,
  value,
  set,
  ...rest
}: {
  label: string;
  value: string;
  set: (value: string) => void;
  [more: string]: unknown;
}) => (
  <label class="stack">
    {label}
    <input {...rest} value={value} onInput={(event) => set(event.currentTarget.value)} />
  </label>
);

interface SelectProps {
  label: string;
  value: string;
  set: (value: string) => void;
  /// Each is a value, or a value and its title.
  options: (string | [string, string])[];
  /// The label is shown above the field.
  isLabelled?: boolean;
  [more: string]: unknown;
}

export function Select({ label, set, options, isLabelled, ...rest }: SelectProps) {
  const select = (
    <select {...rest} aria-label={label} onChange={(event) => set(event.currentTarget.value)}>
      {options.map((one) =>
        typeof one === 'string' ? <option value={one}>{one}</option> : <option value={one[0]}>{one[1]}</option>,
      )}
    </select>
  );
  if (!isLabelled) return select;
  return (
    <div class="stack">
      <span aria-hidden="true">{label}</span>
      {select}
    </div>
  );
}

/// A few views of one thing, of which the address names one. The first has no name there.
export const Tabs = ({ name, now, all }: { name: string; now: string; all: Record<string, string> }) => (
  <span class="tabs">
    {Object.entries(all).map(([value, title]) => (
      <button type="button" aria-pressed={value === now} onClick={() => change({ [name]: value })}>
        {title}
      </button>
    ))}
  </span>
);

/// Where there is nothing yet: what would be here, and the command that brings it.
export const Empty = ({
  title,
  command,
  children,
}: {
  title: string;
  command?: string;
  children?: ComponentChildren;
}) => (
  <div class="empty">
    <h2>{title}</h2>
    {children && <p class="soft">{children}</p>}
    {command && <Command text={command} />}
  </div>
);

/// A line without axes. It says how something went, not how much it was: the figure beside it does.
export function Spark({ values }: { values: Curve }) {
  const known = values.filter((value) => value !== null);
  if (known.length < 2) return null;
  const top = Math.max(...known, 1);
  const points = known.map(
    (value, i) => `${((i * 84) / (known.length - 1)).toFixed(1)},${(25 - (value * 24) / top).toFixed(1)}`,
  );
  return (
    <svg class="spark" viewBox="0 0 84 26" preserveAspectRatio="none" aria-hidden="true">
      <polyline points={points.join(' ')} />
    </svg>
  );
}

/// JSON with its parts told apart, indented, and exactly as it was written: no number goes through JavaScript's.
export function Json({ text }: { text: string }) {
  const lines = indented(text);
  if (lines === undefined) return <pre class="json">{text}</pre>;
  const parts = [...lines.matchAll(/("(?:[^"\\]|\\.)*")(\s*:)?|\b(true|false|null)\b|(-?\d[\d.eE+-]*)|[^"\w-]+|./g)];
  return (
    <pre class="json">
      {parts.map(([all, quoted, colon, word, amount]) =>
        colon ? (
          [<span class="name">{quoted}</span>, colon]
        ) : word ? (
          <span class="word">{all}</span>
        ) : amount ? (
          <span class="amount">{all}</span>
        ) : (
          all
        ),
      )}
    </pre>
  );
}

/// Returns undefined for a text that is no JSON, or so long that its colours would hold up the page.
function indented(text: string): string | undefined {
  if (text.length > 70_000) return;
  try {
    JSON.parse(text);
  } catch {
    return;
  }
  let depth = 0;
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]|\s+/g, (part) => {
    const line = () => '\n' + '  '.repeat(Math.min(depth, 12));
    if (part === '{' || part === '[') ++depth;
    if (part === '}' || part === ']') --depth;
    if (part === '{' || part === '[') return part + line();
    if (part === '}' || part === ']') return line() + part;
    if (part === ',') return part + line();
    return part === ':' ? ': ' : part.trim() && part;
  });
}
