/// Draws a graph. The force simulation only computes positions, so each node is a focusable SVG element.
import { forceCollide, forceLink, forceManyBody, forceSimulation, forceX, forceY } from 'd3-force';
import { useMemo, useRef, useState } from 'preact/hooks';
import type { Edge, Picture, Vertex } from '../pictures';

/// A label has a shape beside its colour.
const outlines = [
  'M0-17a17 17 0 1 0 .01 0z',
  'M-15-15h30v30h-30z',
  'M0-20l20 20-20 20-20-20z',
  'M-10-17h20l10 17-10 17h-20l-10-17z',
];
const tones = ['var(--accent)', 'var(--warn)', 'var(--ok)', 'var(--bad)'];

/// Places that hold still: the forces run to their end before anything is drawn.
function place({ nodes, edges }: Picture, width: number, height: number): Edge[] {
  const all = [...nodes.values()];
  const drawn = [...edges.values()].filter(({ from, to }) => nodes.has(from) && nodes.has(to));
  const links = drawn.map(({ from, to }) => ({ source: from, target: to }));
  forceSimulation(all)
    .force(
      'link',
      forceLink<Vertex, { source: string; target: string }>(links)
        .id(({ id }) => id)
        .distance(132),
    )
    .force('apart', forceManyBody().strength(-560))
    .force('room', forceCollide(36))
    .force('x', forceX(width / 2).strength(0.06))
    .force('y', forceY(height / 2).strength(0.06 * (width / height)))
    .stop()
    .tick(240);
  return drawn;
}

export const Drawing = ({
  picture,
  chosen,
  choose,
}: {
  picture: Picture;
  chosen?: Vertex;
  choose: (node: Vertex) => void;
}) => {
  const box = useRef<SVGSVGElement>(null);
  const [view, setView] = useState({ x: 0, y: 0, width: 900, height: 560 });
  const [labels, drawn] = useMemo(() => {
    const { clientWidth: width, clientHeight: height } = box.current ?? { clientWidth: 900, clientHeight: 560 };
    const drawn = place(picture, width, height);
    const all = [...picture.nodes.values()];
    const [xs, ys] = [all.map(({ x }) => x!), all.map(({ y }) => y!)];
    const [left, top] = [Math.min(...xs) - 50, Math.min(...ys) - 30];
    const [across, down] = [Math.max(...xs) + 50 - left, Math.max(...ys) + 50 - top];
    // A graph of three nodes is not blown up.
    const [wider, higher] = [Math.max(0, 340 - across), Math.max(0, 460 - down)];
    setView({ x: left - wider / 2, y: top - higher / 2, width: across + wider, height: down + higher });
    return [[...new Set(all.map((node) => node.kind))], drawn] as const;
  }, [picture]);

  const zoom = (event: WheelEvent) => {
    event.preventDefault();
    const by = event.deltaY > 0 ? 1.15 : 1 / 1.15;
    setView(({ x, y, width, height }) => ({
      x: x + (width * (1 - by)) / 2,
      y: y + (height * (1 - by)) / 2,
      width: width * by,
      height: height * by,
    }));
  };
  const drag = (event: PointerEvent) => {
    if (event.buttons !== 1) return;
    const scale = Math.max(view.width / box.current!.clientWidth, view.height / box.current!.clientHeight);
    setView((old) => ({ ...old, x: old.x - event.movementX * scale, y: old.y - event.movementY * scale }));
  };

  return (
    <div class="drawing">
      <div class="line small">
        {labels.map((label, i) => (
          <span class="state">
            <svg
              viewBox="-21 -21 42 42"
              style={{ fill: 'none', stroke: tones[i % 4], strokeWidth: 6 }}
              aria-hidden="true"
            >
              <path d={outlines[i % 4]} />
            </svg>
            {label}
          </span>
        ))}
      </div>
      <svg
        class="graph"
        ref={box}
        viewBox={`${view.x} ${view.y} ${view.width} ${view.height}`}
        onWheel={zoom}
        onPointerMove={drag}
        role="group"
        aria-label="Graph"
      >
        <defs>
          <marker id="arrow" viewBox="0 0 8 8" refX="27" refY="4" markerWidth="8" markerHeight="8" orient="auto">
            <path d="M0 0l8 4-8 4z" fill="var(--edge)" />
          </marker>
        </defs>
        {drawn.map(({ id, type, from, to }) => {
          const [a, b] = [picture.nodes.get(from)!, picture.nodes.get(to)!];
          return (
            <g key={id}>
              <line x1={a.x} y1={a.y} x2={b.x} y2={b.y} marker-end="url(#arrow)" />
              <text class="type" x={(a.x! + b.x!) / 2} y={(a.y! + b.y!) / 2 - 3}>
                {type.slice(0, 24)}
              </text>
            </g>
          );
        })}
        {[...picture.nodes.values()].map((node) => {
          const look = labels.indexOf(node.kind) % outlines.length;
          return (
            <g
              key={node.id}
              class="node"
              transform={`translate(${node.x} ${node.y})`}
              style={{ '--tone': tones[look] }}
              role="button"
              tabindex={0}
              aria-pressed={chosen?.id === node.id}
              aria-label={`${node.name}, ${node.kind}`}
              onClick={() => choose(node)}
              onKeyDown={(event) => event.key === 'Enter' && choose(node)}
            >
              <path d={outlines[look]} />
              <text y="32">{node.name.slice(0, 18)}</text>
            </g>
          );
        })}
      </svg>
    </div>
  );
};
