/** Invariants of token assignment while nodes of any host, zone and weight join, leave and are replaced. */
import test from 'ava';
import * as fc from 'fast-check';
import type { RingNode } from '../../../../cluster/ring/ring.js';
import { byMode } from '../../../run-mode.js';
import { minMovesByWeight, movesBetween, primariesOf, tokensOf } from './claims.js';
import { play, sequences } from './sequences.js';

const PARTITIONS = 256;
const RUNS = { numRuns: byMode(10, 40) };
const N_MAX = 5;

function countDistinct(nodes: readonly RingNode[], kind: 'id' | 'host' | 'zone'): number {
  return new Set(nodes.map((node) => node[kind])).size;
}

test('tokens per unit of weight differ by at most one, and no token move improves the balance', async (t) => {
  await fc.assert(
    fc.property(sequences, ({ founders, changes }) => {
      for (const { nodes, owners } of play(PARTITIONS, founders, changes)) {
        const tokens = tokensOf(owners, nodes);
        let nextMin = Number.POSITIVE_INFINITY;
        let lastMax = Number.NEGATIVE_INFINITY;
        let [min, max] = [Number.POSITIVE_INFINITY, 0];
        for (const [k, { weight }] of nodes.entries()) {
          const held = tokens[k] ?? 0;
          min = Math.min(min, held / weight);
          max = Math.max(max, held / weight);
          // Webster's quotients for the node's last token and for the next one it would get.
          if (held > 0) lastMax = Math.max(lastMax, (held - 0.5) / weight);
          nextMin = Math.min(nextMin, (held + 0.5) / weight);
        }
        if (max - min > 1 + 1e-9) return false;
        if (lastMax > nextMin) return false;
      }
      return true;
    }),
    RUNS,
  );
  t.pass();
});

test('the first N nodes span as many hosts and zones as possible, for N from 1 to 5', async (t) => {
  await fc.assert(
    fc.property(sequences, ({ founders, changes }) => {
      let last: { nodes: readonly RingNode[]; owners: Parameters<typeof primariesOf>[0] } | undefined;
      for (const step of play(PARTITIONS, founders, changes)) last = step;
      if (last === undefined) return;
      const { nodes, owners } = last;
      for (const list of primariesOf(owners, nodes, N_MAX)) {
        for (let n = 1; n <= N_MAX; n++) {
          const primaries = list.slice(0, n);
          t.is(countDistinct(primaries, 'id'), Math.min(n, nodes.length));
          t.is(countDistinct(primaries, 'host'), Math.min(n, countDistinct(nodes, 'host')));
          t.is(countDistinct(primaries, 'zone'), Math.min(n, countDistinct(nodes, 'zone')));
        }
      }
    }),
    { numRuns: byMode(6, 25) },
  );
});

test('a membership change moves at most 1.1 times the minimum number of tokens for weighted balance', async (t) => {
  await fc.assert(
    fc.property(sequences, ({ founders, changes }) => {
      for (const { nodes, owners, before } of play(PARTITIONS, founders, changes)) {
        if (before === undefined) continue;
        const min = minMovesByWeight(before, nodes);
        const moves = movesBetween(before, owners);
        t.true(moves >= min && moves <= 1.1 * min, `${moves} moves, at least ${min}`);
      }
    }),
    RUNS,
  );
});

test('all nodes compute the same ring, regardless of member order', async (t) => {
  await fc.assert(
    fc.property(sequences, ({ founders, changes }) => {
      const reversed = [...play(PARTITIONS, founders, changes, (nodes) => [...nodes].reverse())];
      for (const [at, { owners }] of [...play(PARTITIONS, founders, changes)].entries()) {
        t.deepEqual(reversed[at]?.owners, owners);
      }
    }),
    { numRuns: byMode(5, 20) },
  );
});

test('a replacement with the same weight, host and zone inherits the tokens after any history', async (t) => {
  await fc.assert(
    fc.property(sequences, ({ founders, changes }) => {
      const alike = changes.map((change) =>
        change.kind === 'replace' ? { kind: 'leave' as const, which: change.which } : change,
      );
      const steps = [...play(PARTITIONS, founders, alike)];
      const last = steps.at(-1);
      const old = last?.nodes[0];
      if (last === undefined || old === undefined) return;
      const replaceFirst = [
        { kind: 'replace' as const, which: 0, shape: { host: old.host, zone: old.zone, weight: old.weight } },
      ];
      const replaced = [...play(PARTITIONS, founders, [...alike, ...replaceFirst])].at(-1);
      const { owners = [], replacement } = replaced ?? {};
      t.deepEqual(
        owners,
        last.owners.map((owner) => (owner === old.id ? replacement?.id : owner)),
      );
    }),
    { numRuns: byMode(5, 20) },
  );
});
