/// A search box. It keeps its text in the URL, so that a link repeats the search.
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { change, usePlace } from '../route';

export const useSought = () => usePlace().query.get('find') ?? '';

/// `isInstant`: the page searches by itself, so each letter counts at once. `resets` has the URL parameters that a
/// new search changes as well.
export function SearchBox({
  hint,
  isInstant,
  resets,
  children,
}: {
  hint: string;
  isInstant?: boolean;
  resets?: Record<string, string>;
  children?: ComponentChildren;
}) {
  const sought = useSought();
  const [find, setFind] = useState(sought);
  useLayoutEffect(() => setFind(sought), [sought]);
  const submit = (event: Event) => {
    event.preventDefault();
    change({ find, ...resets });
  };
  return (
    <form class="line" role="search" onSubmit={submit}>
      <input
        type="search"
        class="wide"
        aria-label="Search"
        placeholder={hint}
        value={find}
        onInput={({ currentTarget: { value } }) => {
          setFind(value);
          // An empty box must not stand above what an earlier search has found.
          if (isInstant || !value) change({ find: value, ...resets }, isInstant);
        }}
      />
      {!isInstant && <button type="submit">Search</button>}
      {children}
    </form>
  );
}
