/** Inserts that always halve the newest gap need ever longer names, unless the list renames its elements. */
import test from 'ava';
import { Redis } from 'ioredis';
import { NO_DOTS, RollbackLog } from '../../../../cluster/collections/rollback-log.js';
import type { Dot } from '../../../../cluster/versioning/object.js';
import { List } from '../../../../server/types/list/list.js';
import { LiveServer } from './live-server.js';

for (const [kind, length, pops] of [
  ['a small list', 10, true],
  ['a large list', 2_000, true],
  ['a growing list', 10, false],
] as const) {
  test.serial(`LINSERT keeps the order of ${kind}`, async (t) => {
    const nodes = [await LiveServer.start()];
    const client = new Redis(nodes[0].port);
    t.teardown(async () => {
      client.disconnect();
      await Promise.all(nodes.map((node) => node.stop()));
    });
    const items = Array.from({ length }, (_, at) => `old${at}`);
    await client.rpush('l', ...items);
    const batch = client.pipeline();
    for (let [at, pivot] = [0, items[5]]; at < 1_500; pivot = `${at++}`) {
      batch.call('LINSERT', 'l', at % 2 ? 'AFTER' : 'BEFORE', pivot, at);
      items.splice(items.indexOf(pivot) + (at % 2), 0, `${at}`);
      if (!pops) continue;
      const [removed] = items.splice(at % 2 ? 0 : 10, 1);
      batch.lrem('l', 1, removed);
    }
    t.true((await batch.exec())?.every(([error]) => error === null));
    t.deepEqual(await client.lrange('l', 0, -1), items);
  });
}

for (const isSoleWriter of [true, false]) {
  const title = isSoleWriter ? 'keep short names' : 'are never renamed if other writers may remove them';
  test(`the elements of a list ${title}`, (t) => {
    let counter = 0;
    const log = new RollbackLog({
      ...NO_DOTS,
      isSoleWriter,
      nextDot: () => ({ actor: 'ab'.repeat(8), counter: ++counter }) as Dot,
    });
    const list = new List([], log);
    list.push([Buffer.from('first'), Buffer.from('last')], false);
    const inserts = 3_000;
    for (let at = 0; at < inserts; at++) {
      log.beginCommand();
      list.insert(1 + (at >> 1), Buffer.from(`${at}`));
    }
    const longest = Math.max(...[...list.elements()].map(({ name }) => name.length));
    t.true(longest <= (isSoleWriter ? 177 : inserts / 2), `${longest} bytes`);
    t.true(log.length - 2 <= (isSoleWriter ? 30 : 1) * inserts, `${log.length} writes`);
  });
}
