/** What should be the same on all nodes, and is not. */
import type { NodeAnswer } from './node-answer.js';
import type { DifferingKeyspace, DifferingUser } from './status-fields.js';

/** By the ids of nodes. */
type Answers = ReadonlyMap<string, NodeAnswer>;

export function differingKeyspaces(answers: Answers): DifferingKeyspace[] {
  const named = [...answers].map(([id, { info }]): [string, ReadonlyMap<string, string>] => [
    id,
    new Map([...info].filter(([name, value]) => name.startsWith('keyspace_') && value.startsWith('n='))),
  ]);
  return differing(named).map(([name, variants]) => ({
    name: prefixOf(name.slice('keyspace_'.length)),
    variants: variants.map(([settings, nodes]) => ({ settings, nodes })),
  }));
}

/** Of the nodes that tell their users, and have none of their own. */
export function differingUsers(answers: Answers): DifferingUser[] {
  const told = [...answers].flatMap(([id, { users }]): [string, ReadonlyMap<string, string>][] =>
    users === undefined ? [] : [[id, users]],
  );
  return differing(told).map(([name, variants]) => ({
    name,
    variants: variants.map(([rules, nodes]) => ({ isThere: rules !== null, nodes })),
  }));
}

/** Each name of which nodes tell different things, with these (null: nothing) and who tells them. */
function differing(
  told: readonly (readonly [id: string, values: ReadonlyMap<string, string>])[],
): [name: string, variants: [value: string | null, ids: string[]][]][] {
  const names = new Set(told.flatMap(([, values]) => [...values.keys()]));
  return [...names].flatMap((name) => {
    const byValue = new Map<string | null, string[]>();
    for (const [id, values] of told) {
      const value = values.get(name) ?? null;
      byValue.set(value, [...(byValue.get(value) ?? []), id]);
    }
    return byValue.size < 2 ? [] : [[name, [...byValue]]];
  });
}

/** The prefix as it was configured; where that can't be shown, as the field names it. */
function prefixOf(fieldName: string): string {
  const bytes = fieldName.replaceAll(/%([0-9A-F]{2})/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  const prefix = Buffer.from(bytes, 'latin1').toString('utf8');
  return /\p{C}|\ufffd/u.test(prefix) ? fieldName : prefix;
}
