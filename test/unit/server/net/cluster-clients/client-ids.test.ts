import test from 'ava';
import * as fc from 'fast-check';
import type { Member } from '../../../../../cluster/membership/membership.js';
import { ClientIds, isClusterWideId } from '../../../../../server/net/cluster-clients/client-ids.js';

const NOW_MS = Date.UTC(2027, 0);
/** All of these nodes hash to the same tag. */
const member = (at: number) => ({ id: `${at}`.padStart(3, '0').padEnd(40, 'f') }) as Member;

function idsAt(nowMs: () => number, self = member(0), nodes = [self], onChange = (_: () => void): void => undefined) {
  return new ClientIds({ nowMs }, { self, nodes: () => nodes, onChange });
}

test('nodes whose hashes collide issue different client ids at the same time', (t) => {
  const nodes = Array.from({ length: 100 }, (_, at) => member(at)).reverse();
  const ids = nodes.map((self) => idsAt(() => NOW_MS, self, nodes)).flatMap((each) => [each.next(), each.next()]);
  t.is(new Set(ids).size, 200);
});

test('a node gives up its tag to a joining node that precedes it', (t) => {
  const nodes = [member(1)];
  const callbacks: (() => void)[] = [];
  const [old, joining] = [1, 0].map((at) =>
    idsAt(
      () => NOW_MS,
      member(at),
      nodes,
      (each) => callbacks.push(each),
    ),
  );
  old.next();
  joining.next();
  nodes.push(member(0));
  for (const callback of callbacks) callback();
  t.not(old.next(), joining.next());
});

test('client ids increase and are safe integers, whatever the clock says', async (t) => {
  const increase = fc.property(fc.array(fc.double({ min: 0, max: 1e14, noNaN: true })), (times) => {
    const issuer = idsAt(() => times.shift() ?? 0);
    const ids = Array.from({ length: 12 }, () => issuer.next());
    return ids.every((id, at) => isClusterWideId(id) && id > (ids[at - 1] ?? 0));
  });
  await t.notThrowsAsync(fc.assert(increase));
});

test('client ids keep increasing after a restart', (t) => {
  const before = idsAt(() => NOW_MS);
  const last = Math.max(...Array.from({ length: 4_000 }, () => before.next()));
  t.true(idsAt(() => NOW_MS + 1_000).next() > last);
});
