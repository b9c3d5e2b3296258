/// Converts openCypher and SPARQL results to drawable graphs.
import type { SimulationNodeDatum } from 'd3-force';
import { ask, quoted, textOf } from './statements';

/// A larger graph would be unreadable.
export const nodesMax = 300;
const edgesMax = 1000;

export interface Vertex extends SimulationNodeDatum {
  id: string;
  name: string;
  /// Its first label, or its type. Nodes of one kind have the same shape.
  kind: string;
  properties: Record<string, unknown>;
}

export interface Edge {
  id: string;
  type: string;
  from: string;
  to: string;
}

export interface Picture {
  nodes: Map<string, Vertex>;
  edges: Map<string, Edge>;
  /// The query has found more than is here.
  isCut: boolean;
}

export interface Language {
  name: string;
  /// The query that a graph is shown by at first, and what to write if nothing can be drawn.
  first: string;
  advice: string;
  /// The path and the body of the request.
  request: (graph: string, query: string) => [string, string];
  add: (row: unknown[], into: Picture) => void;
  neighbours: (node: Vertex) => string;
}

/// Returns the node of that id. Returns undefined if it is new, and the picture is full.
function nodeIn(picture: Picture, node: Vertex): Vertex | undefined {
  if (!picture.nodes.has(node.id) && picture.nodes.size < nodesMax) picture.nodes.set(node.id, node);
  picture.isCut ||= !picture.nodes.has(node.id);
  return picture.nodes.get(node.id);
}

function addEdge(picture: Picture, edge: Edge): void {
  if (picture.edges.size < edgesMax) picture.edges.set(edge.id, edge);
  else picture.isCut = true;
}

/// Nodes, relationships and paths may stand anywhere in an answer: in columns, lists and maps.
function addElements(value: any, into: Picture): void {
  if (value === null || typeof value !== 'object') return;
  if (Array.isArray(value.labels) && value.props && 'id' in value) {
    const { id, labels, props } = value;
    const name = textOf(props.name ?? props.title ?? Object.values(props)[0] ?? labels[0] ?? 'node');
    nodeIn(into, { id: textOf(id), name, kind: labels.join(' ') || 'unlabeled', properties: props });
  } else if (typeof value.type === 'string' && 'from' in value && 'to' in value && 'id' in value) {
    addEdge(into, { id: textOf(value.id), type: value.type, from: textOf(value.from), to: textOf(value.to) });
  } else for (const part of Object.values(value)) addElements(part, into);
}

export const cypher: Language = {
  name: 'openCypher',
  first: 'MATCH path = ()-->() RETURN path LIMIT 50',
  advice: 'RETURN a node, a relationship or a path.',
  request: (graph, query) => [`v1/cypher?graph=${encodeURIComponent(graph)}`, query],
  add: addElements,
  // A map with the members of a node looks like one, so its id may be any text.
  neighbours: ({ id }) => `MATCH path = (n)--() WHERE id(n) = ${/^-?\d+$/.test(id) ? id : 'null'} RETURN path LIMIT 50`,
};

/// The end of a name such as <http://xmlns.com/foaf/0.1/knows>.
const shortName = (term: string) => /([^/#<>]+)\/?>$/.exec(term)?.[1] ?? term;
const rdfType = '<http://www.w3.org/1999/02/22-rdf-syntax-ns#type>';

/// A triple between two resources is an edge. A literal becomes a property, and the type selects the shape.
function addFact(row: unknown[], into: Picture): void {
  const [subject, predicate, object] = row;
  if (row.length !== 3 || typeof subject !== 'string' || typeof predicate !== 'string' || typeof object !== 'string')
    return;
  if (subject.startsWith('"') || !predicate.startsWith('<')) return;
  const thing = (term: string) =>
    nodeIn(into, {
      id: term,
      name: term.startsWith('_:') ? 'blank node' : shortName(term),
      kind: 'untyped',
      properties: { '@id': term },
    });
  const node = thing(subject);
  const property = shortName(predicate);
  if (!node) return;
  if (predicate === rdfType) node.kind = shortName(object);
  else if (object.startsWith('"')) {
    const text = object.slice(1, object.lastIndexOf('"')).replace(/\\(["\\])/g, '$1');
    const known = Object.hasOwn(node.properties, property) ? [node.properties[property]].flat() : [];
    node.properties = {
      ...node.properties,
      [property]: known.some((one) => one !== text) ? [...new Set([...known, text])].slice(0, 50) : text,
    };
    if (/^(name|label|title)$/.test(property)) node.name = text;
  } else if (thing(object)) addEdge(into, { id: row.join(' '), type: property, from: subject, to: object });
}

export const sparql: Language = {
  name: 'SPARQL',
  first: 'CONSTRUCT WHERE { ?subject ?predicate ?object } LIMIT 100',
  advice: 'CONSTRUCT or DESCRIBE triples, or SELECT a subject, a predicate and an object.',
  // In SQL its answer has an end, and cannot be an update.
  request: (graph, query) => ['v1/sql', `FROM sparql(${quoted(graph)}, ${quoted(query)}, terms => true)`],
  add: addFact,
  // SPARQL cannot name a blank node, nor a name with characters that end it.
  neighbours: ({ id }) =>
    /^<[^<>"{}\s]*>$/.test(id)
      ? `CONSTRUCT { ${id} ?p ?o . ?s ?q ${id} } WHERE { { ${id} ?p ?o } UNION { ?s ?q ${id} } } LIMIT 100`
      : '',
};

/// Adds what the query finds to a copy of `base`. It stops reading once the picture is full.
export async function draw(language: Language, graph: string, query: string, signal: AbortSignal, base?: Picture) {
  const picture: Picture = { nodes: new Map(base?.nodes), edges: new Map(base?.edges), isCut: false };
  let added = 0;
  const watch = (rows: unknown[][]) => {
    for (; added < rows.length && !picture.isCut; ++added) language.add(rows[added]!, picture);
    return !picture.isCut;
  };
  const answer = await ask(...language.request(graph, query), { signal, watch });
  if (answer.error) throw answer.error;
  picture.isCut ||= !answer.end;
  return { picture, answer };
}
