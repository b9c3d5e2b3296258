/// Arranges the spans of a trace as a tree. Nothing here is recursive: a trace may be as deep as it is long.

export interface Span {
  id: string;
  parent_id: string | null;
  name: string;
  service: string;
  start_us: number;
  duration_us: number;
  is_failed: boolean;
  is_consumer: boolean;
}

export interface Line extends Span {
  parent?: Line;
  /// In the order of their starts.
  children: Line[];
  depth: number;
  /// It is on the critical path: the trace would have been shorter without it.
  decides: boolean;
  /// Why it stands at the top although it names a parent.
  flaw?: 'missing' | 'cycle';
}

export const endOf = (span: Span) => span.start_us + span.duration_us;

/// Goes up from each line. If the way comes to a line for the second time, that line loses its parent.
function cutCycles(lines: Line[]): void {
  const reachedFrom = new Map<Line, Line>();
  for (const first of lines) {
    let line: Line | undefined = first;
    for (; line && !reachedFrom.has(line); line = line.parent) reachedFrom.set(line, first);
    if (line && reachedFrom.get(line) === first) Object.assign(line, { parent: undefined, flaw: 'cycle' });
  }
}

/// Goes back from the span's end: the child that ended last before each moment is the one that it waited for.
function markChildren(line: Line): void {
  // Clocks differ, so a child may seem to end after its parent. Nobody waits for the consumer of a message.
  const end = (child: Line) => Math.min(endOf(child), endOf(line));
  const awaited = line.children.filter((child) => !child.is_consumer && child.start_us < endOf(line));
  let moment = endOf(line);
  for (const child of awaited.sort((a, b) => end(b) - end(a))) {
    if (end(child) > moment) continue;
    child.decides = true;
    moment = child.start_us;
  }
}

/// Returns the spans in the order in which they stand below each other. A span that was sent twice is there once.
export function arrange(spans: Span[]): Line[] {
  const byId = new Map<string, Line>();
  for (const span of spans) byId.set(span.id, { ...span, children: [], depth: 0, decides: false });
  const all = [...byId.values()].sort((a, b) => a.start_us - b.start_us);
  for (const line of all) {
    line.parent = line.parent_id ? byId.get(line.parent_id) : undefined;
    if (line.parent_id && !line.parent) line.flaw = 'missing';
  }
  cutCycles(all);
  for (const line of all) line.parent?.children.push(line);

  const tops = all.filter((line) => !line.parent).sort((a, b) => +!!a.flaw - +!!b.flaw);
  if (tops[0]) tops[0].decides = true;
  const [lines, waiting] = [[] as Line[], tops.reverse()];
  for (let line = waiting.pop(); line; line = waiting.pop()) {
    line.depth = line.parent ? line.parent.depth + 1 : 0;
    if (line.decides) markChildren(line);
    lines.push(line);
    for (const child of line.children.toReversed()) waiting.push(child);
  }
  return lines;
}

/// Leaves out all that stands below a folded line.
export function unfolded(lines: Line[], isFolded: (line: Line) => boolean): Line[] {
  let depthMax = Infinity;
  return lines.filter((line) => {
    if (line.depth > depthMax) return false;
    depthMax = isFolded(line) ? line.depth : Infinity;
    return true;
  });
}
