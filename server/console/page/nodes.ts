/** Node names and colours, shared by all views. */
import type { NodeStatus } from '../../monitoring/status/status-fields.js';

/** Red and amber are reserved for errors and warnings. */
const FIRST_COLOURS = ['#4a86e8', '#23a99a', '#9b72e0', '#7fae3b', '#d873b8', '#3fb4dc', '#6672c9', '#4f9a68'];
const colours = new Map<string, string>();

/** Returns a node's colour, which is stable across membership changes. */
export function colourOf(id: string): string {
  const index = colours.size;
  // Golden-ratio steps keep hues well separated for any number of nodes.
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

/** Returns a short unique label for a node: its port, short host name or full address. */
export function shortNameOf(node: NodeStatus, nodes: readonly NodeStatus[]): string {
  if (nodes.every(({ host }) => host === node.host)) return String(node.port);
  const shorten = (host: string): string => (/^[\d.]+$/.test(host) ? host : (host.split('.')[0] ?? host));
  const isUnique = nodes.every((other) => other === node || shorten(other.host) !== shorten(node.host));
  return isUnique ? shorten(node.host) : addressOf(node);
}
