/// The Ctrl K command palette: opens any page, topic, group or trace, and runs global actions.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { to } from '../route';
import { traceIdIn } from '../text';

export interface Choice {
  name: string;
  kind: string;
  /// Returns the address to go to, if there is one.
  run: () => string | undefined;
}

/// The letters of what was typed have to come in this order: `ordbil` finds `orders-billing`.
function fits(name: string, typed: string): boolean {
  let from = 0;
  for (const letter of typed.toLowerCase()) {
    from = name.toLowerCase().indexOf(letter, from) + 1;
    if (from === 0) return false;
  }
  return true;
}

export function Palette({ choices, close }: { choices: Choice[]; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [typed, setTyped] = useState('');
  const [active, setActive] = useState(0);
  useLayoutEffect(() => dialog.current!.showModal(), []);

  // Names that begin with the typed text come first.
  const begins = ({ name }: Choice) => +!name.toLowerCase().startsWith(typed.toLowerCase());
  const found = choices
    .filter(({ name }) => fits(name, typed))
    .sort((a, b) => begins(a) - begins(b))
    .slice(0, 40);
  const trace = traceIdIn(typed);
  if (trace) found.push({ name: trace, kind: 'trace', run: () => to('traces', trace) });

  const run = (choice?: Choice) => {
    if (!choice) return;
    close();
    const address = choice.run();
    if (address) location.hash = address;
  };
  const press = (event: KeyboardEvent) => {
    if (event.key === 'Enter') {
      // The key would go on to the button that opened this.
      event.preventDefault();
      return run(found[active]);
    }
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const next = (active + step + found.length) % found.length;
    setActive(next);
    document.getElementById(`choice-${next}`)?.scrollIntoView({ block: 'nearest' });
  };

  return (
    <dialog
      class="palette"
      ref={dialog}
      onClose={close}
      onClick={(event) => event.target === dialog.current && close()}
      aria-label="Go to"
    >
      <input
        autofocus
        role="combobox"
        aria-expanded="true"
        aria-controls="choices"
        aria-activedescendant={`choice-${active}`}
        aria-label="Go to"
        placeholder="Page, topic, group or trace ID"
        value={typed}
        onKeyDown={press}
        onInput={(event) => {
          setTyped(event.currentTarget.value);
          setActive(0);
        }}
      />
      <div id="choices" role="listbox" aria-label="Results">
        {found.map((choice, i) => (
          <div role="option" id={`choice-${i}`} aria-selected={i === active} onClick={() => run(choice)}>
            {choice.name}
            <span>{choice.kind}</span>
          </div>
        ))}
      </div>
    </dialog>
  );
}
