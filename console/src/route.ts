/// Routing. All state is in the URL fragment, so every view can be shared as a link, and no server or proxy sees the
/// search terms.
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

/// The time travel timestamp, or null for the present.
export function momentSeen(): Date | null {
  const time = new Date(here().query.get('at') ?? '');
  return time.getUTCFullYear() >= 1970 && time.getUTCFullYear() <= 9999 ? time : null;
}

/// Whether statements travel by record timestamps instead of commit timestamps.
export const usesRecordTime = () => !!momentSeen() && here().query.get('record_time') === 'true';

/// Returns the URL of a page, keeping the time travel timestamp.
export function to(page: string, item = '', query: Record<string, string> = {}): string {
  const at = momentSeen()?.toISOString();
  const kept = { ...(at && { at }), ...(usesRecordTime() && { record_time: 'true' }) };
  return addressOf({ page, item, query: new URLSearchParams({ ...kept, ...query }) });
}

/// Updates URL parameters. An empty value removes one. With `replaces`, no history entry is added.
export function change(query: Record<string, string>, replaces = false): void {
  const place = here();
  for (const [name, value] of Object.entries(query)) value ? place.query.set(name, value) : place.query.delete(name);
  if (addressOf(place) === addressOf(here())) return;
  if (replaces) location.replace(addressOf(place));
  else location.hash = addressOf(place);
}

/// Adds the time travel timestamp to an API path.
export function asOf(path: string): string {
  const at = momentSeen();
  // The other endpoints always use record time.
  const clock = usesRecordTime() && /^v1\/(sql|cypher)\b/.test(path) ? '&record_time=true' : '';
  return at ? `${path}${path.includes('?') ? '&' : '?'}at=${at.toISOString()}${clock}` : path;
}
