/// The HTTP client for the node that served this page. Paths are relative, so a proxy may add a path prefix.
import { useEffect, useState } from 'preact/hooks';
import { asOf, momentSeen } from './route';

/// An error response from the node.
export class Refusal extends Error {
  hint = '';
  /// The HTTP status, or 0 if the node did not respond.
  status = 0;
  /// The SQLSTATE of a statement, or the `errorType` of Prometheus' API.
  code = '';
  /// The 1-based character position of the error in the statement.
  position = 0;
  /// With 410: the earliest time that the node knows.
  earliest = '';
  /// With 401: the available sign-in methods.
  ways: string[] = [];

  constructor(message: string, more: Partial<Refusal> = {}) {
    // A message that starts with a name, such as a file's, keeps its case.
    super(message.replace(/^\p{Ll}(?!\S*[._]\w)/u, (first) => first.toUpperCase()));
    Object.assign(this, more);
  }

  /// The fields of the node's JSON error response.
  static of(json: Record<string, any>, status: number): Refusal {
    const { error, hint = '', position = 0, earliest = '', sqlstate, errorType = '' } = json;
    return new Refusal(error, { hint, position, earliest, status, code: sqlstate ?? errorType });
  }
}

export const silence = () =>
  new Refusal('The node is not responding.', { hint: 'This page reconnects automatically.' });

/// Dispatches the event `unknown` when the node requires authentication.
export const alarms = new EventTarget();

/// Integers that JavaScript would round stay text: an id that is off by one is worse than none.
export function parse(json: string): any {
  // Looking at each value takes five times as long.
  if (!/\d{16}/.test(json)) return JSON.parse(json);
  const exact = (_: string, value: unknown, context?: { source?: string }) =>
    typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER ? (context?.source ?? value) : value;
  return JSON.parse(json, exact);
}

export async function refusalIn(response: Response): Promise<Refusal> {
  const { status, headers } = response;
  const type = headers.get('Content-Type') ?? '';
  const text = (await response.text()).trim();
  if (type.startsWith('application/json')) return Refusal.of(JSON.parse(text), status);
  const ways = /ways="(.*?)"/.exec(headers.get('WWW-Authenticate') ?? '')?.[1]?.split(' ') ?? [];
  if (type.startsWith('application/vnd.schemaregistry')) return new Refusal(JSON.parse(text).message, { status, ways });
  // A proxy answers with its own error page.
  return new Refusal((type.startsWith('text/plain') && text) || `The node returned HTTP ${status}.`, { status, ways });
}

/// Sends a request without time travel. Throws a Refusal, or the abort reason.
export async function call(path: string, init: RequestInit = {}): Promise<Response> {
  // At an address that the browser does not trust, only this header shows the node that its own page is asking.
  const headers = { 'X-Requested-With': 'console', ...init.headers };
  // Without a referrer, some browsers omit the origin, and the node rejects the request.
  const response = await fetch(path, { ...init, headers, referrerPolicy: 'same-origin' }).catch((error) => {
    throw init.signal?.aborted ? error : silence();
  });
  if (response.ok) return response;
  const refusal = await refusalIn(response);
  if (response.status === 401 && path !== 'v1/sign-in') alarms.dispatchEvent(new Event('unknown'));
  throw refusal;
}

export async function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return parse(await (await call(asOf(path), { signal })).text());
}

export async function send<T>(method: string, path: string, body?: object): Promise<T> {
  return parse((await (await call(path, { method, body: body && JSON.stringify(body) })).text()) || 'null');
}

/// Streams the lines of a response. Returns false if it stopped early, after `lettersMax` characters.
export async function readLines(
  response: Response,
  take: (lines: string[]) => boolean,
  lettersMax = Infinity,
): Promise<boolean> {
  const pieces = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let [rest, letters] = ['', 0];
  for (let piece = await pieces.read(); !piece.done; piece = await pieces.read()) {
    const lines = piece.value.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    letters += piece.value.length;
    if (take(lines) && letters < lettersMax) continue;
    // The node stops as well, once the response is no longer read.
    await pieces.cancel();
    return false;
  }
  return true;
}

export interface Answer<T> {
  value?: T;
  error?: Refusal;
}

export const settled = <T>(promise: Promise<T>): Promise<Answer<T>> =>
  promise.then(
    (value) => ({ value }),
    (error) => ({ error }),
  );

/// Refetches when one of `keys` changes, and every `everyMs` unless that is 0 or time travel is active. The previous
/// result stays until the next one arrives.
export function useAnswer<T>(
  question: (signal: AbortSignal) => Promise<T>,
  keys: unknown[],
  everyMs?: number | ((last?: T) => number),
): Answer<T> {
  const [answer, setAnswer] = useState<Answer<T>>({});
  useEffect(() => {
    const asked = new AbortController();
    let timer = 0;
    const askLater = (ms: number) => {
      timer = setTimeout(() => (document.hidden ? askLater(1000) : ask()), ms);
    };
    const ask = async () => {
      const next = await settled(question(asked.signal));
      if (asked.signal.aborted) return;
      // A query that has taken too long would do so again.
      const mayPass = next.error?.status === 0 || (next.error?.status === 503 && next.error.code !== 'timeout');
      const pauseMs = typeof everyMs === 'function' ? everyMs(next.value) : everyMs;
      setAnswer((last) => (mayPass && last.value ? last : next));
      if (mayPass) askLater(2000);
      else if (pauseMs && !momentSeen()) askLater(pauseMs);
    };
    ask();
    return () => {
      asked.abort();
      clearTimeout(timer);
    };
  }, keys);
  return answer;
}

/// Calls `take` for each event of a stream until the returned function is called, and `fail` on each interruption.
/// Reconnects automatically; a time travel stream is read once. A hidden tab disconnects, because browsers allow six
/// connections per host and one more would block all tabs.
export function follow<T>(path: string, take: (event: T) => void, fail: (refusal: Refusal) => void): () => void {
  const [address, isPast] = [asOf(path), !!momentSeen()];
  let asked = new AbortController();
  let [timer, failures, isOver] = [0, 0, false];
  const takeLines = (lines: string[]) => {
    for (const line of lines.filter((each) => each.startsWith('data: '))) {
      const event = parse(line.slice(6));
      if (event.error) throw Refusal.of(event, 400);
      failures = 0;
      take(event);
    }
    return true;
  };
  const connect = async () => {
    stop();
    if (document.hidden || isOver) return;
    asked = new AbortController();
    const { signal } = asked;
    try {
      await readLines(await call(address, { signal }), takeLines);
      isOver = isPast;
    } catch (error) {
      if (signal.aborted) return;
      const refusal = error instanceof Refusal ? error : silence();
      isOver = isPast && refusal.status >= 400 && refusal.status < 429;
      failures += 1;
      fail(refusal);
    }
    if (!signal.aborted) timer = setTimeout(connect, Math.min(250 * 2 ** failures, 5000));
  };
  const stop = () => {
    clearTimeout(timer);
    asked.abort();
  };
  connect();
  document.addEventListener('visibilitychange', connect);
  return () => {
    document.removeEventListener('visibilitychange', connect);
    stop();
  };
}

/// Merges the events of a stream into one object. A member that an event leaves out keeps its value.
export function useLatest<T extends object>(path: string): Answer<T> {
  const address = asOf(path);
  const [answer, setAnswer] = useState<Answer<T> & { address?: string }>({});
  useEffect(() => {
    let value: T | undefined;
    const take = (news: T) => {
      value = { ...value, ...news };
      setAnswer({ address, value });
    };
    return follow<T>(path, take, (error) => setAnswer({ address, value, error }));
  }, [address]);
  return answer.address === address ? answer : {};
}
