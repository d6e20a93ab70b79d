import test from 'ava';
import * as fc from 'fast-check';
import { byMode } from '../../../run-mode.js';
import { actorNamed, counterAt, objectWith, ScriptedNode } from '../../scripted-node.js';

const ALONE = { n: 1, r: 1, w: 1 } as const;

const step = fc.record({
  kind: fc.constantFrom('put', 'put', 'put with a context', 'come from elsewhere', 'wait'),
  key: fc.constantFrom('a', 'b'),
  actor: fc.constantFrom('a', 'b', 'c', 'd'),
  value: fc.string({ maxLength: 3 }),
});

test('the fast path of a local put stores the same objects as the quorum path', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
      const left = [];
      // Log durability forces the quorum path.
      for (const durability of ['buffer', 'log'] as const) {
        const scripted = await ScriptedNode.open({ nodes: 1, keyspace: { ...ALONE, durability }, clockEntriesMax: 3 });
        const client = scripted.openClient();
        for (const { kind, key, actor, value } of steps) {
          if (kind === 'put') client.put(key, value);
          else if (kind === 'put with a context') client.put(key, value, new Map());
          else if (kind === 'wait') await scripted.advance(100);
          else scripted.hold(key, objectWith({ actor: actorNamed(actor), counter: counterAt(scripted.world), value }));
        }
        await scripted.advance(1000);
        const { coordinated_puts } = scripted.node.counters;
        const objects = ['a', 'b'].map((key) => scripted.held(key)?.toString('hex'));
        left.push({ objects, coordinated_puts, values: client.outcomes.map(({ values }) => values) });
      }
      t.deepEqual(left[0], left[1]);
    }),
    { numRuns: byMode(15, 60) },
  );
});

test('a single node acknowledges puts synchronously only while its store keeps up', async (t) => {
  const scripted = await ScriptedNode.open({
    nodes: 1,
    keyspace: ALONE,
    memoryBytesMax: 100_000,
    storeLatencyMs: 10,
  });
  const client = scripted.openClient();
  const keys = Array.from({ length: 130 }, (_, i) => `k${i}`);
  for (const key of keys) client.put(key, 'v'.repeat(500));
  const { length: immediate } = client.outcomes;
  t.true(immediate > 0 && immediate < keys.length, `${immediate} at once`);
  await scripted.advance(1000);
  t.is(client.outcomes.length, keys.length);
  t.deepEqual(
    client.outcomes.filter(({ failure }) => failure !== undefined),
    [],
  );
});
