/**
 * A strict serializability checker in the style of Elle (Kingsbury and Alvaro 2020). Each transaction appends its name
 * to some lists and reads lists. The final lists and the reads define a dependency graph:
 *
 * ```
 *   x: 1 2      1 came before 2                         x: 1      y: 2
 *   3 read x: 1     1 came before 3, and 3 before 2     1 read y: nothing, 2 read x: nothing: each came before the other
 * ```
 *
 * If the graph has a cycle, no serial order explains the observations.
 */
export interface Transaction {
  readonly name: string;
  /** The list that the transaction read at each key, without its own name. */
  readonly saw: ReadonlyMap<string, readonly string[]>;
  /** The keys to which the transaction appended its name. */
  readonly adds: readonly string[];
  readonly startUs: number;
  /** Undefined if the transaction failed or got no reply. It may still have taken effect. */
  readonly endUs: number | undefined;
}

export type Lists = ReadonlyMap<string, readonly string[]>;

/** Checks the final lists for lost, duplicated and partly applied transactions. */
export function checkLists(transactions: readonly Transaction[], final: Lists): string[] {
  return transactions.flatMap(({ name, adds, endUs }) => {
    const counts = adds.map((key) => final.get(key)?.filter((each) => each === name).length ?? 0);
    const present = counts.filter((count) => count > 0).length;
    const how = endUs === undefined ? 'was not acknowledged' : 'was acknowledged';
    const found: string[] = [];
    if (counts.some((count) => count > 1)) found.push(`twice: ${name} in ${adds.join(' or ')}`);
    if (present > 0 && present < adds.length) {
      found.push(`in part: ${present} of ${adds.length} keys have ${name}, which ${how}`);
    }
    if (present === 0 && adds.length > 0 && endUs !== undefined) found.push(`lost: ${name}, which ${how}`);
    return found;
  });
}

/**
 * Describes a dependency cycle, or a read that is not a prefix of the final list. Returns undefined if there is
 * neither.
 */
export function findCycle(transactions: readonly Transaction[], final: Lists): string | undefined {
  const after = new Map<string, Map<string, string>>(transactions.map(({ name }) => [name, new Map()]));
  const addEdge = (one: string | undefined, next: string | undefined, why: string): void => {
    if (one !== undefined && next !== undefined && one !== next) after.get(one)?.set(next, why);
  };
  for (const [key, names] of final) {
    for (const [at, name] of names.entries()) addEdge(name, names[at + 1], `is before it in ${key}`);
  }
  for (const { name, saw, adds, endUs } of transactions) {
    const isCommitted = endUs !== undefined || adds.some((key) => final.get(key)?.includes(name) === true);
    if (!isCommitted) continue;
    for (const [key, names] of saw) {
      const all = final.get(key) ?? [];
      if (names.some((each, at) => each !== all[at]))
        return `${name} saw ${names.join(' ')} in ${key}: ${all.join(' ')}`;
      addEdge(names.at(-1), name, `was seen by it in ${key}`);
      addEdge(name, all[names.length], `did not see it in ${key}`);
    }
    if (endUs === undefined) continue;
    for (const later of transactions) if (later.startUs > endUs) addEdge(name, later.name, 'was over before it');
  }
  return cycleOf(after);
}

function cycleOf(after: ReadonlyMap<string, ReadonlyMap<string, string>>): string | undefined {
  const done = new Set<string>();
  for (const start of after.keys()) {
    const path: string[] = [];
    const onPath = new Set<string>();
    const open: (Iterator<string> | undefined)[] = [];
    const enter = (name: string): void => {
      path.push(name);
      onPath.add(name);
      open.push(after.get(name)?.keys());
    };
    if (!done.has(start)) enter(start);
    while (path.length > 0) {
      const next = open.at(-1)?.next();
      if (next === undefined || next.done === true) {
        const left = path.pop() ?? '';
        onPath.delete(left);
        done.add(left);
        open.pop();
      } else if (onPath.has(next.value)) {
        const cycle = path.slice(path.indexOf(next.value));
        return cycle
          .map((name, at) => `${name} ${after.get(name)?.get(cycle[(at + 1) % cycle.length] ?? '')}`)
          .join(', ');
      } else if (!done.has(next.value)) enter(next.value);
    }
  }
  return undefined;
}
