/** Finds keyspace settings and ACL users that differ between nodes. */
import type { NodeResponse } from './node-response.js';
import type { DifferingKeyspace, DifferingUser } from './status-fields.js';

/** Keyed by node id. */
type Responses = ReadonlyMap<string, NodeResponse>;

export function differingKeyspaces(responses: Responses): DifferingKeyspace[] {
  const named = [...responses].map(([id, { info }]): [string, ReadonlyMap<string, string>] => [
    id,
    new Map([...info].filter(([name, value]) => name.startsWith('keyspace_') && value.startsWith('n='))),
  ]);
  return differing(named).map(([name, variants]) => ({
    name: prefixOf(name.slice('keyspace_'.length)),
    variants: variants.map(([settings, nodes]) => ({ settings, nodes })),
  }));
}

/** Compares only the nodes that returned their users and do not keep node-local ones. */
export function differingUsers(responses: Responses): DifferingUser[] {
  const reported = [...responses].flatMap(([id, { users }]): [string, ReadonlyMap<string, string>][] =>
    users === undefined ? [] : [[id, users]],
  );
  return differing(reported).map(([name, variants]) => ({
    name,
    variants: variants.map(([rules, nodes]) => ({ isThere: rules !== null, nodes })),
  }));
}

/** Returns each name whose value differs between nodes, with the node ids grouped by value (null if absent). */
function differing(
  reported: readonly (readonly [id: string, values: ReadonlyMap<string, string>])[],
): [name: string, variants: [value: string | null, ids: string[]][]][] {
  const names = new Set(reported.flatMap(([, values]) => [...values.keys()]));
  return [...names].flatMap((name) => {
    const byValue = new Map<string | null, string[]>();
    for (const [id, values] of reported) {
      const value = values.get(name) ?? null;
      byValue.set(value, [...(byValue.get(value) ?? []), id]);
    }
    return byValue.size < 2 ? [] : [[name, [...byValue]]];
  });
}

/** Decodes a keyspace prefix from its `INFO` field name. Keeps the encoded form if the prefix is not printable. */
export function prefixOf(fieldName: string): string {
  const bytes = fieldName.replaceAll(/%([0-9A-F]{2})/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  const prefix = Buffer.from(bytes, 'latin1').toString('utf8');
  return /\p{C}|\ufffd/u.test(prefix) ? fieldName : prefix;
}
