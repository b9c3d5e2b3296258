/// A PromQL input that completes metric names.
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { selectorOf } from '../prometheus';

const offersMax = 10;

/// The beginning of a name at the end of this text. Inside strings, braces and brackets, and in a list of labels, no
/// metric can stand.
function wordAtEnd(text: string): string {
  const bare = text.replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g, ' ');
  if (/["'`]|\{[^}]*$|\[[^\]]*$|\b(by|without|on|ignoring)\s*\([^)]*$/.test(bare)) return '';
  return /(?<![\w:])[a-z_:][\w:]*$/i.exec(bare)?.[0] ?? '';
}

export function QueryBox({ text, setText, names }: { text: string; setText: (text: string) => void; names: string[] }) {
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  /// Where the caret was after the last letter. It is 0 while nothing is offered.
  const [caret, setCaret] = useState(0);
  const [active, setActive] = useState(-1);
  const caretAfterTaking = useRef(0);
  useLayoutEffect(() => {
    if (caretAfterTaking.current) input.current!.setSelectionRange(caretAfterTaking.current, caretAfterTaking.current);
    caretAfterTaking.current = 0;
  });

  const word = wordAtEnd(text.slice(0, caret));
  const placeIn = (name: string) => name.toLowerCase().indexOf(word.toLowerCase());
  const offers = (word ? names : [])
    .filter((name) => name !== word && placeIn(name) >= 0)
    .sort((a, b) => +!!placeIn(a) - +!!placeIn(b))
    .slice(0, offersMax);

  const offerAt = (place: number) => {
    setCaret(place);
    setActive(-1);
  };
  const take = (name: string) => {
    const before = text.slice(0, caret - word.length) + selectorOf(name);
    caretAfterTaking.current = before.length;
    setText(before + text.slice(caret).replace(/^[\w:]+/, ''));
    offerAt(0);
  };
  const press = (event: KeyboardEvent) => {
    if (offers.length && event.key === 'ArrowDown') setActive((active + 1) % offers.length);
    else if (offers.length && event.key === 'ArrowUp') setActive((active > 0 ? active : offers.length) - 1);
    else if (offers[active] && (event.key === 'Enter' || event.key === 'Tab')) take(offers[active]);
    else return void (/^(Enter|Escape|Home|End|Arrow.*)$/.test(event.key) && offerAt(0));
    event.preventDefault();
  };
  return (
    <div class="query">
      <input
        ref={input}
        class="data"
        role="combobox"
        aria-label="PromQL"
        aria-autocomplete="list"
        aria-expanded={offers.length > 0}
        aria-controls={id}
        aria-activedescendant={offers[active] && `${id}-${active}`}
        placeholder="Metric name or PromQL query"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={text}
        onKeyDown={press}
        onBlur={() => offerAt(0)}
        onInput={({ currentTarget: { value, selectionStart } }) => {
          setText(value);
          offerAt(selectionStart ?? 0);
        }}
      />
      {/* A click must not take the focus from the box, which would close the list first. */}
      <div
        id={id}
        class="data"
        role="listbox"
        aria-label="Names"
        hidden={!offers.length}
        onMouseDown={(event) => event.preventDefault()}
      >
        {offers.map((name, i) => (
          <div role="option" id={`${id}-${i}`} aria-selected={i === active} onClick={() => take(name)}>
            {name}
          </div>
        ))}
      </div>
    </div>
  );
}
