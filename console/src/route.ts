/// Where the user is. All of it is in the address behind `#`, so that every view can be sent to somebody, and no
/// server or proxy on the way gets to see what was searched for.
import { useEffect, useState } from 'preact/hooks';

export interface Place {
  page: string;
  /// The name of the topic, group or record that the page shows.
  item: string;
  query: URLSearchParams;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function here(): Place {
  const [, page = '', item = '', query = ''] = /^#\/([^/?]*)\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { page, item: decoded(item), query: new URLSearchParams(query) };
}

const addressOf = ({ page, item, query }: Place) =>
  `#/${page}${item && '/' + encodeURIComponent(item)}${query.size ? '?' + query : ''}`;

export function usePlace(): Place {
  const [, setAddress] = useState(location.hash);
  useEffect(() => {
    const look = () => setAddress(location.hash);
    look();
    addEventListener('hashchange', look);
    return () => removeEventListener('hashchange', look);
  }, []);
  return here();
}

export const queryNow = () => here().query;

/// The moment that the user looks at, or null for now.
export function momentSeen(): Date | null {
  const time = new Date(here().query.get('at') ?? '');
  return time.getUTCFullYear() >= 1970 && time.getUTCFullYear() <= 9999 ? time : null;
}

/// The address of a page. A user who looks at the past stays there.
export function to(page: string, item = '', query: Record<string, string> = {}): string {
  const at = momentSeen()?.toISOString();
  return addressOf({ page, item, query: new URLSearchParams({ ...(at && { at }), ...query }) });
}

/// Changes some of what the address says. An empty value takes a name out. With `replaces`, Back passes over the
/// address that was there.
export function change(query: Record<string, string>, replaces = false): void {
  const place = here();
  for (const [name, value] of Object.entries(query)) value ? place.query.set(name, value) : place.query.delete(name);
  if (addressOf(place) === addressOf(here())) return;
  if (replaces) location.replace(addressOf(place));
  else location.hash = addressOf(place);
}

/// Adds the moment that the user looks at to a path of the node.
export function asOf(path: string): string {
  const at = momentSeen();
  return at ? `${path}${path.includes('?') ? '&' : '?'}at=${at.toISOString()}` : path;
}
