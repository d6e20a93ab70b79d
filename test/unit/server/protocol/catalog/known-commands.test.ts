import test from 'ava';
import { REDIS_NAMES, redisCategories } from '../../../../../server/protocol/catalog/redis-commands.js';
import { catalogue, commands } from '../../acl/fixtures.js';

test('commands have the same ACL categories as in Redis, except where existing rules rely on others', (t) => {
  const differences = REDIS_NAMES.flatMap((name) => {
    const ours: string[] = [...(catalogue.find(name)?.categories ?? [])];
    const theirs: readonly string[] = redisCategories(name);
    return [
      ...ours.filter((category) => !theirs.includes(category)).map((category) => `${name} +@${category}`),
      ...theirs.filter((category) => !ours.includes(category)).map((category) => `${name} -@${category}`),
    ];
  });
  t.deepEqual(differences, ['delex +@keyspace', 'wait -@blocking']);
});

test('command IDs are unique, and subcommands directly follow their parent', (t) => {
  t.deepEqual(
    catalogue.all.map(({ id }) => id).toSorted((a, b) => a - b),
    Array.from({ length: catalogue.count }, (_, id) => id),
  );
  for (const command of catalogue.all) {
    if (command.container === undefined) continue;
    const own = catalogue.all.indexOf(command);
    const container = catalogue.all.indexOf(command.container);
    t.true(container >= 0 && container < own && own <= container + command.container.subcommands.size);
  }
});

test('the catalogue finds a command by case-insensitive name or by its table entry', (t) => {
  const get = commands.findFull('config|get');
  if (get === undefined) throw new Error('there is no CONFIG GET');
  t.is(catalogue.find('Config|GET'), catalogue.of(get));
  t.is(catalogue.find('config|nosuch'), undefined);
  for (const name of ['get', 'pfdebug', 'dynamo|leave']) t.true(catalogue.find(name)?.isImplemented);
});
