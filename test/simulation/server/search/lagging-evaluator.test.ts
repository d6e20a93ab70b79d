/** The coordinator's own replica evaluates, and receives acknowledged writes only during the search. */
import test, { type ExecutionContext } from 'ava';
import { Peer } from '../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';
import type { StepName } from '../../../../server/search/coordination/messages.js';
import { LocalRead } from '../../../../server/search/feed/local-read.js';
import { RETURNED_FIELDS_MAX } from '../../../../server/search/limits.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import { type Command, itemsOf } from '../client.js';
import { beforeFirst, COUNT, DOCUMENTS, type Scene, totalOf, withIndex } from './scene.js';

const PADDING = 'x'.repeat(20_000);
const ALL = ['FT.SEARCH', 'idx', '*', 'LIMIT', 0, 0];

/** A key that the second node leads. */
function remoteKey({ stage, machines }: Scene): string {
  return `${Array.from({ length: 99 }, (_, n) => `doc:x${n}`).find((key) => stage.leaderOf(key) === machines[1])}`;
}

/** Runs a write that the first node does not receive until the returned function is called. */
async function withheld(t: ExecutionContext, { stage, machines }: Scene, command: Command) {
  const held: (() => void)[] = [];
  const { query } = Peer.prototype;
  let isHolding = true;
  stubMethod(t, Peer.prototype, 'query', function (this: Peer, handler, body) {
    const copy = Buffer.from(body);
    const send = (): void => query.call(this, handler, copy);
    if (isHolding && this.id === machines[0].id && body[0] === QUERY_KIND.batch) held.push(send);
    else send();
  });
  t.falsy((await (await stage.connect([machines[1]])).multi([command])).error);
  await stage.sleep(5_000);
  isHolding = false;
  t.not(held.length, 0);
  return (): Promise<unknown> => {
    for (const send of held) send();
    return stage.sleep(5_000);
  };
}

/** The first node misses both writes, and receives only the first one before the step. */
async function undone(t: ExecutionContext, scene: Scene, step: StepName, writes: readonly Command[]): Promise<void> {
  const deliver = await withheld(t, scene, writes[0]);
  await withheld(t, scene, writes[1]);
  beforeFirst(t, step, deliver);
}

test.serial('a deleted key is no hit, although its creation reaches the evaluator during the search', async (t) => {
  await withIndex(3, async (scene) => {
    const key = remoteKey(scene);
    await undone(t, scene, 'evaluate', [
      ['HSET', key, 'state', 'new'],
      ['DEL', key],
    ]);
    t.is(await totalOf(scene.client, COUNT), DOCUMENTS);
  });
});

test.serial('nor is a large hash by a deleted field', async (t) => {
  await withIndex(3, async (scene) => {
    const key = remoteKey(scene);
    await scene.client.call('HSET', key, 'n', 1, 'padding', PADDING);
    await scene.stage.sleep(20_000);
    await undone(t, scene, 'evaluate', [
      ['HSET', key, 'state', 'new'],
      ['HDEL', key, 'state'],
    ]);
    t.is(await totalOf(scene.client, COUNT), DOCUMENTS);
  });
});

for (const [size, padding] of Object.entries({ small: '', large: PADDING }))
  test.serial(`nor is an overwritten ${size} hash, if the others delete it before they list it`, async (t) => {
    await withIndex(3, async (scene) => {
      const key = remoteKey(scene);
      const deliveries = [await withheld(t, scene, ['HSET', key, 'state', 'new', 'padding', padding])];
      await withheld(t, scene, ['HSET', key, 'state', 'old']);
      beforeFirst(t, 'examine', async () => {
        // The rows of a large hash arrive separately, so a new one does not vouch for the others.
        if (size === 'large') deliveries.push(await withheld(t, scene, ['HSET', key, 'n', 1]));
        await withheld(t, scene, ['DEL', key]);
      });
      beforeFirst(t, 'evaluate', () => Promise.all(deliveries.map((deliver) => deliver())));
      t.is(await totalOf(scene.client, COUNT), DOCUMENTS);
    });
  });

test.serial('nor is an overwritten hash that all replicas fail to read before they list it', async (t) => {
  await withIndex(3, async (scene) => {
    const key = remoteKey(scene);
    await scene.client.call('HSET', key, 'state', 'new');
    t.is(await totalOf(scene.client, COUNT), DOCUMENTS + 1);
    await withheld(t, scene, ['HSET', key, 'state', 'old']);
    beforeFirst(t, 'examine', async () => {
      stubMethod(t, LocalRead.prototype, 'attempt', () => 'unreadable');
      await scene.stage.callAt(scene.machines[1], ['HSET', key, 'n', 1]);
      await scene.stage.sleep(5_000);
    });
    t.is(await totalOf(scene.client, COUNT), DOCUMENTS);
  });
});

test.serial('nor does num_docs count the deleted key', async (t) => {
  await withIndex(3, async (scene) => {
    const key = remoteKey(scene);
    await undone(t, scene, 'measure', [
      ['HSET', key, 'state', 'new'],
      ['DEL', key],
    ]);
    const fields = itemsOf((await scene.client.call('FT.INFO', 'idx')).value);
    t.is(Number(fields[fields.indexOf('num_docs') + 1]), DOCUMENTS);
  });
});

for (const [what, prefix, fields, padding] of [
  ['small hash', '', [], ''],
  ['large hash', '', [], PADDING],
  ['field', 'H', ['FIELDS', 1, 'state'], ''],
] as const)
  test.serial(
    `a ${what} that is renewed during the search is a hit, although it expires on the evaluator`,
    async (t) => {
      await withIndex(3, async (scene) => {
        const key = remoteKey(scene);
        await scene.client.call('HSET', key, 'state', 'new', 'padding', padding);
        await scene.client.call(`${prefix}PEXPIRE`, key, 60, ...fields);
        await scene.stage.sleep(20_000);
        beforeFirst(t, 'evaluate', async () => {
          await withheld(t, scene, [`${prefix}PERSIST`, key, ...fields]);
          await scene.stage.sleep(40_000);
        });
        t.is(await totalOf(scene.client, COUNT), DOCUMENTS + 1);
      });
    },
  );

test.serial('DD keeps a string that has replaced a document', async (t) => {
  await withIndex(3, async (scene) => {
    const key = remoteKey(scene);
    await undone(t, scene, 'examine', [
      ['HSET', key, 'state', 'new'],
      ['SET', key, 'kept'],
    ]);
    await scene.client.call('FT.DROPINDEX', 'idx', 'DD');
    t.deepEqual((await scene.client.call('KEYS', '*')).value, [key]);
  });
});

test.serial(
  'a key that arrives during the search is counted once, and read only if a removal has followed it',
  async (t) => {
    await withIndex(3, async (scene) => {
      const { client, coordinator, machines, stage } = scene;
      const deliver = await withheld(t, scene, ['HSET', remoteKey(scene), 'state', 'new']);
      await client.call('DEL', 'doc:1');
      beforeFirst(t, 'examine', deliver);
      t.is(await totalOf(client, COUNT), DOCUMENTS);
      beforeFirst(t, 'evaluate', () => stage.callAt(machines[0], ['HSET', 'doc:y', 'state', 'new']));
      t.is(await totalOf(client), DOCUMENTS + 1);
      t.is(coordinator.paths['key arrived late'], 1);
    });
  },
);

test.serial('a differing hash with too many fields to return fails no search that does not return it', async (t) => {
  await withIndex(3, async (scene) => {
    const { client, coordinator, stage } = scene;
    const key = remoteKey(scene);
    await client.call('HSET', key, ...Array.from({ length: RETURNED_FIELDS_MAX }, (_, at) => [`f${at}`, 1]).flat());
    await stage.sleep(500_000);
    await withheld(t, scene, ['HSET', key, 'state', 'old']);
    t.is(await totalOf(client), DOCUMENTS);
    t.is(coordinator.counters.differingKeys, 1);
  });
});

test.serial('equal replicas agree on a large hash without indexed fields, whenever they first read it', async (t) => {
  await withIndex(3, async ({ client, coordinator, machines, stage }) => {
    await client.call('HSET', 'doc:x', 'm', PADDING, 'z', PADDING);
    for (const write of [
      ['HSET', 'doc:x', 'c', 1],
      ['HDEL', 'doc:x', 'c'],
      ['HSET', 'doc:x', 'a', 1],
    ]) {
      await stage.sleep(50_000);
      await client.call(...write);
    }
    await stage.sleep(2_000_000);
    await stage.cluster.stop(machines[2]);
    machines[2].start();
    await stage.sleep(5_000_000);
    await stage.cluster.stop(machines[1]);
    const before = coordinator.counters.differingKeys;
    t.is(await totalOf(client, ALL), DOCUMENTS + 1);
    t.is(coordinator.counters.differingKeys, before);
  });
});
