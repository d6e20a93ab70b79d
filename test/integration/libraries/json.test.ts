/** The JSON API of node-redis, and the JSON entities of redis-om. */
import test from 'ava';
import { createClient } from 'redis';
import { Client, type Entity, EntityId, type Repository, Schema } from 'redis-om';
import { cluster } from '../shared-cluster.js';
import { assertReplies } from './assert-replies.js';

for (const RESP of [2, 3] as const) {
  test.serial(`node-redis: JSON documents, with RESP${RESP}`, async (t) => {
    const client = await createClient({ RESP, socket: { host: '127.0.0.1', port: cluster.node(0).port } }).connect();
    t.teardown(() => client.destroy());
    const [{ json }, key, other] = [client, `user ${RESP}`, `other ${RESP}`];
    const user = { name: 'Ada', age: 36, isAdmin: false, tags: ['a'], address: { city: 'London' } };
    await assertReplies(t, [
      [json.set(key, '$', user), 'OK'],
      [json.set(key, '$', {}, { condition: 'NX' }), null],
      [json.get(key), user],
      [json.get(key, { path: ['$.age', '$..city'] }), { '$.age': [36], '$..city': ['London'] }],
      [json.mSet([{ key: other, path: '$', value: { age: 1 } }]), 'OK'],
      [json.mGet([key, other, 'none'], '.age'), [36, 1, null]],
      [json.merge(key, '$.address', { city: null, zip: 'N1' }), 'OK'],
      [json.numIncrBy(key, '$.age', 1), [37]],
      [json.numMultBy(key, '$.age', 0.5), [18.5]],
      [json.toggle(key, '$.isAdmin'), [1]],
      [json.strAppend(key, ' L.', { path: '$.name' }), [6]],
      [json.strLen(key, { path: '.name' }), 6],
      [json.arrAppend(key, '$.tags', 'c', 'd'), [3]],
      [json.arrInsert(key, '$.tags', 1, 'b'), [4]],
      [json.arrIndex(key, '$.tags', 'c'), [2]],
      [json.arrPop(key, { path: '$.tags' }), ['d']],
      [json.arrTrim(key, '$.tags', 1, -1), [2]],
      [json.arrLen(key, { path: '.tags' }), 2],
      [json.objKeys(key, { path: '$.address' }), [['zip']]],
      [json.objLen(key), 5],
      [json.type(key, { path: '$.age' }), ['number']],
      [json.debugMemory(key, { path: '.tags' }), 9],
      [json.clear(key, { path: '$.address' }), 1],
      [json.forget(key, { path: '$.isAdmin' }), 1],
      [json.get(key), { name: 'Ada L.', age: 18.5, tags: ['b', 'c'], address: {} }],
      [json.del(key), 1],
      [json.get(key), null],
    ]);
  });
}

test.serial('redis-om: a JSON entity is saved, fetched and removed through different nodes', async (t) => {
  const schema = new Schema('album', {
    title: { type: 'string' },
    year: { type: 'number' },
    released: { type: 'date' },
    genres: { type: 'string[]' },
    city: { type: 'string', path: '$.studio.city' },
  });
  const opening = [0, 1, 2].map(async (index) => {
    const client = await new Client().open(`redis://127.0.0.1:${cluster.node(index).port}`);
    t.teardown(() => client.close());
    return client.fetchRepository(schema) as Repository<Entity>;
  });
  const [first, second, third] = await Promise.all(opening);
  const album: Entity = {
    title: 'Ænima',
    year: 1996,
    released: new Date(843_000_000_000),
    genres: ['rock'],
    studio: { city: 'Hollywood' },
  };
  const id = String((await first.save(album))[EntityId]);
  t.like(await second.fetch(id), album);
  await second.save(id, { title: 'Undertow' });
  t.deepEqual(Object.entries(await third.fetch(id)), [['title', 'Undertow']]);
  await third.remove(id);
  t.deepEqual(Object.entries(await first.fetch(id)), []);
});
