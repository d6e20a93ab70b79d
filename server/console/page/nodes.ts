/** How nodes are named and coloured, the same everywhere on the page. */
import type { NodeStatus } from '../../monitoring/status/status-fields.js';

/** No red and no amber: those mean trouble. */
const FIRST_COLOURS = ['#4a86e8', '#23a99a', '#9b72e0', '#7fae3b', '#d873b8', '#3fb4dc', '#6672c9', '#4f9a68'];
const colours = new Map<string, string>();

/** A node keeps its colour while others come and go. */
export function colourOf(id: string): string {
  const index = colours.size;
  // Steps by the golden ratio stay apart, however many there are.
  const colour = FIRST_COLOURS[index] ?? `hsl(${80 + ((index * 0.618) % 1) * 240} 50% ${45 + (index % 3) * 7}%)`;
  if (!colours.has(id)) colours.set(id, colour);
  return colours.get(id) ?? colour;
}

export function addressOf({ host, port }: NodeStatus): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export function nameOf(id: string, nodes: readonly NodeStatus[]): string {
  const node = nodes.find((known) => known.id === id);
  return node === undefined ? id.slice(0, 8) : addressOf(node);
}

/** What tells a node from the others. */
export function shortNameOf(node: NodeStatus, nodes: readonly NodeStatus[]): string {
  if (nodes.every(({ host }) => host === node.host)) return String(node.port);
  const shorten = (host: string): string => (/^[\d.]+$/.test(host) ? host : (host.split('.')[0] ?? host));
  const isAlone = nodes.every((other) => other === node || shorten(other.host) !== shorten(node.host));
  return isAlone ? shorten(node.host) : addressOf(node);
}
