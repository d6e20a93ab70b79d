/** HOT PATH. Replaces the rows of a commit record by patches at its sender, and restores them at a witness. */
import { whenKnown } from '../../storage/replica/when-known.js';
import { applyPatch, isPatch, patchOf } from '../../versioning/patch.js';
import type { Features } from '../../wire/versions.js';
import type { QuorumDependencies } from '../dependencies.js';
import type { FinalRow } from '../write-all.js';
import { MISSED_BASES_MAX } from './limits.js';

export class Patcher {
  /** The address names of the rows that go whole the next time. */
  readonly #missed = new Set<string>();

  constructor(
    private readonly node: Pick<QuorumDependencies, 'thresholds'>,
    private readonly features: Features,
  ) {}

  /** Returns the rows with patches as their objects where that pays off, or undefined if it does for none. */
  patch(rows: readonly FinalRow[]): FinalRow[] | undefined {
    let patched: FinalRow[] | undefined;
    for (let at = 0; at < rows.length; at++) {
      const { address, base, object } = rows[at];
      if (base === undefined || !this.features.has('patches') || this.#missed.delete(address.name)) continue;
      const patch = patchOf(base, object, this.node.thresholds.patchSavesBytesMin);
      if (patch === undefined) continue;
      patched ??= [...rows];
      patched[at] = { address, object: patch };
    }
    return patched;
  }

  /**
   * A resent record arrives after later ones, so a lagging witness of a busy key would otherwise never have the base.
   */
  noteMissedBase(rows: readonly FinalRow[]): void {
    if (this.#missed.size > MISSED_BASES_MAX) this.#missed.clear();
    for (const { address, base } of rows) if (base !== undefined) this.#missed.add(address.name);
  }
}

/**
 * Calls `done` with the whole rows, or with undefined if this node lacks a base. It does so at once if they are in
 * memory.
 */
export function applyPatches(
  { paths, replica }: QuorumDependencies,
  rows: readonly FinalRow[],
  done: (rows: FinalRow[] | undefined) => void,
): void {
  const needed = rows.filter(({ address, object }) => isPatch(object) && replica.serves(address.partition));
  whenKnown(
    replica,
    needed.map(({ address }) => address),
    () => {
      const whole: FinalRow[] = [];
      for (const { address, object: sent } of rows) {
        const held = isPatch(sent) && replica.serves(address.partition) ? replica.peek(address) : undefined;
        const object = held ? applyPatch(held, sent) : sent;
        if (object === undefined || isPatch(object)) return done(undefined);
        whole.push({ address, object });
      }
      paths['row rebuilt from a patch'] += needed.length;
      done(whole);
    },
  );
}
