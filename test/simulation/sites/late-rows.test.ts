/** A site receives the header of a conversion before the rows of the elements that the converting command overwrote. */
import test from 'ava';
import { isElement } from '../../../cluster/ring/address.js';
import { sampledVariants } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { caughtUp, FOREVER_MS, holdBack, LOGGED, linkedSites, SINGLE, send } from './linked-sites.js';

const SITE = { ...SINGLE, ...LOGGED, smallElementsMax: 3 };
const FILTER = { before: ':1', after: ':1', absent: ':0', add: 'bf.add k %', read: 'bf.exists k old', remove: 'del k' };
const SKETCH = {
  before: ':1',
  after: ':2',
  absent: '-CMS: key does not exist',
  read: 'cms.query k old',
  remove: 'del k',
};

/** `convert` changes the reply of `read` from `before` to `after`, and makes the collection large. */
const TYPES = [
  { ...FILTER, create: 'bf.insert k capacity 4 items old', convert: 'bf.madd k s t u v w x y z' },
  { ...FILTER, create: 'bf.insert k capacity 4 items old', convert: 'bf.madd k old s t u v', add: 'bf.add k old' },
  {
    ...SKETCH,
    create: script('cms.initbydim k 1000 1', 'cms.incrby k old 1'),
    add: 'cms.incrby k % 1',
    convert: 'cms.incrby k old 1 x 1 y 1 z 1',
  },
];
const VARIANTS = TYPES.flatMap((type) =>
  ['sender', 'receiver'].flatMap((creator) => [0, 1, 4].map((concurrent) => ({ ...type, creator, concurrent }))),
);

for (const { create, add, convert, read, remove, creator, concurrent, ...replies } of sampledVariants(VARIANTS, 6)) {
  test.serial(`${create} at the ${creator} survives ${convert} and ${concurrent} concurrent additions`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [area, sender, receiver] = await linkedSites([SITE, SITE]);
    await send(creator === 'sender' ? sender : receiver, create);
    await caughtUp(sender, receiver);
    area.cut(sender, receiver, FOREVER_MS);
    t.notRegex(await send(sender, convert), /^-/);
    for (let at = 0; at < concurrent; at++) await send(receiver, add.replace('%', `${at}`));
    const release = holdBack(isElement);
    t.teardown(release);
    sender.heal();
    await sender.advance(15_000);
    t.is(await send(receiver, read), replies.before);
    release();
    await caughtUp(sender, receiver);
    for (const site of [sender, receiver]) t.is(await send(site, read), replies.after);
    await send(sender, remove);
    await caughtUp(sender, receiver);
    for (const site of [sender, receiver]) t.is(await send(site, read), replies.absent);
  });
}

test.serial('a site that removes the old version of a field does not delete the increment in flight', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [, sender, receiver] = await linkedSites([SITE, SITE]);
  await send(sender, 'hincrby k old 1');
  await caughtUp(sender, receiver);
  const release = holdBack(isElement);
  t.teardown(release);
  await send(sender, script('hincrby k old 5', 'hset k x 1 y 1 z 1'));
  await sender.advance(1_000);
  for (const line of ['hdel k old', 'hset k other 1']) await send(receiver, line);
  release();
  await caughtUp(sender, receiver);
  for (const site of [sender, receiver]) t.regex(await send(site, 'hget k old'), /^[56]$/);
});

/** Joins commands on the key into a script without spaces. */
function script(...lines: string[]): string {
  return `eval ${lines.map((line) => `redis.call('${line.replaceAll(' ', "','")}')`).join(';')} 1 k`;
}
