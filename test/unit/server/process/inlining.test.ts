import test from 'ava';
import { limitInliningInCluster } from '../../../../server/process/inlining.js';

test('inlining is limited once, when the node gets its first peer', (t) => {
  const flags: string[] = [];
  const callbacks: (() => void)[] = [];
  let size = 1;
  limitInliningInCluster({ nodes: () => new Array(size), onChange: (callback) => callbacks.push(callback) }, (flag) =>
    flags.push(flag),
  );
  for (size of [1, 2, 3]) {
    callbacks[0]();
    t.is(flags.length, size === 1 ? 0 : 1);
  }
});
