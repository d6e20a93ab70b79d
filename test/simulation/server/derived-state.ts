/** Checks the nodes' counts, sizes, expiry indexes and Merkle trees against their rows. It schedules no event. */
import type { Machine } from '../world/machine.js';
import type { Prng } from '../world/prng.js';

const VERIFY_CHANCE = 0.005;
/** How often a run packs the counts of a node's collections. Left alone, a node does so every ten seconds. */
const PACK_CHANCES = [0, 0.05, 1];

export function derivedStateErrors({ host, node, disk }: Machine): string[] {
  const rows = Array.from(disk?.rows ?? [], ([name, value]) => ({ key: Buffer.from(name, 'latin1'), value }));
  return (node?.verify(rows) ?? []).map((error) => `derived state of ${host}: ${error}`);
}

/** Returns a function to call between events. It reports only the first errors, because they persist. */
export function derivedStateChecker(
  machines: readonly Machine[],
  random: Prng,
  report: (error: string) => void,
): () => void {
  const packChance = random.pick(PACK_CHANCES);
  let errors: string[] = [];
  return () => {
    const machine = random.pick(machines);
    if (random.chance(packChance)) Array.from(machine.node?.replica.elements.upkeep.packAll() ?? []);
    if (errors.length > 0 || !random.chance(VERIFY_CHANCE)) return;
    errors = derivedStateErrors(machine);
    for (const error of errors) report(error);
  };
}
