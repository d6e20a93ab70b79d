/** Concurrent large collections of different types, checked against the elements that each side wrote. */
import test from 'ava';
import { PARTIAL_LOAD_FACTOR } from '../../../cluster/collections/limits.js';
import { newestDot } from '../../../cluster/versioning/encoded.js';
import { awaitsHeader } from '../../../cluster/versioning/staged-rows.js';
import { byMode, SEED } from '../../run-mode.js';
import { Prng } from '../../simulation/world/prng.js';
import type { ReplyTree } from '../reply-tree.js';
import { COMMAND_LINES, type KeyType } from './command-lines.js';
import { type KeyClient, quoted } from './key-client.js';
import { Stage } from './stage.js';

/** With this limit, `ELEMENTS` are enough for a partial load. */
const SMALL_MAX = 2;
const ELEMENTS = SMALL_MAX * PARTIAL_LOAD_FACTOR;

interface Item {
  readonly id: number;
  readonly name: string;
  readonly value: string;
}

interface Model {
  readonly count: string;
  readonly list: string;
  /** The number of strings per element in the reply to `list`. */
  readonly width: number;
  add(item: Item): string;
  shown(item: Item): string[];
}

type Type = Exclude<KeyType, 'string'>;
const MODELS: Readonly<Record<Type, Model>> = {
  hash: {
    count: 'HLEN $key',
    list: 'HGETALL $key',
    width: 2,
    add: ({ name, value }) => `HSET $key ${quoted(name)} ${quoted(value)}`,
    shown: ({ name, value }) => [name, value],
  },
  set: {
    count: 'SCARD $key',
    list: 'SMEMBERS $key',
    width: 1,
    add: ({ name }) => `SADD $key ${quoted(name)}`,
    shown: ({ name }) => [name],
  },
  zset: {
    count: 'ZCARD $key',
    list: 'ZRANGE $key 0 -1 WITHSCORES',
    width: 2,
    add: ({ id, name }) => `ZINCRBY $key ${id} ${quoted(name)}`,
    shown: ({ id, name }) => [name, `${id}`],
  },
  list: {
    count: 'LLEN $key',
    list: 'LRANGE $key 0 -1',
    width: 1,
    add: ({ name }) => `RPUSH $key ${quoted(name)}`,
    shown: ({ name }) => [name],
  },
  stream: {
    count: 'XLEN $key',
    list: 'XRANGE $key - +',
    width: 3,
    add: ({ id, value }) => `XADD $key ${id}-0 f ${quoted(value)}`,
    shown: ({ id, value }) => [`${id}-0`, 'f', value],
  },
  array: {
    count: 'ARCOUNT $key',
    list: 'ARSCAN $key 0 18446744073709551614',
    width: 2,
    add: ({ id, value }) => `ARSET $key ${id} ${quoted(value)}`,
    shown: ({ id, value }) => [`:${id}`, value],
  },
};
const TYPES = Object.keys(MODELS) as readonly Type[];

/** Whether the row of the loser's item could also be a row of the winner, so that no reader can tell them apart. */
function isAmbiguous(winner: Type, loser: Type, { name, value }: Item): boolean {
  const nameBytes = { hash: name.length, set: name.length, zset: name.length, list: 9, stream: 17, array: 8 }[loser];
  const valueBytes = { hash: value.length, set: 0, zset: 8, list: name.length, stream: -1, array: value.length }[loser];
  const list = nameBytes >= 9 && nameBytes % 7 === 2;
  return { hash: true, set: valueBytes === 0, zset: valueBytes === 8, list, stream: false, array: nameBytes === 8 }[
    winner
  ];
}

/** Items with distinct names, many of which resemble the rows of a stream. */
function randomItems(prng: Prng, count: number): Item[] {
  const text = (length: number): string => prng.bytes(length).toString('latin1');
  const names = new Set<string>();
  while (names.size < count) {
    const start = prng.pick([...'acdegmpu']) + prng.pick(['', '\0\0\0\0']);
    names.add(start + text(prng.pick([0, 7, 8, 16, prng.below(24)])));
  }
  return [...names].map((name, at) => {
    const length = prng.pick([0, 8, prng.below(8), prng.below(70), prng.below(70)]);
    return { id: at + 1, name, value: `v${prng.chance(0.3) ? '*'.repeat(length) : text(length)}`.slice(0, length) };
  });
}

function flatten(reply: ReplyTree): string[] {
  return typeof reply === 'string' ? [reply] : reply.flatMap(flatten);
}

async function elementsOf(client: KeyClient, { list, width }: Model, key: string): Promise<string[]> {
  const words = flatten((await client.send(list.replace('$key', key)))[0]);
  return words.flatMap((_, at) => (at % width === 0 ? JSON.stringify(words.slice(at, at + width)) : [])).sort();
}

for (const winner of TYPES) {
  test.serial(
    `a large ${winner} that wins against another type keeps its elements, and all readers agree`,
    async (t) => {
      const stage = await Stage.start({}, SMALL_MAX);
      t.teardown(() => stage.stop());
      const clients = await Promise.all(stage.nodes.map((live) => stage.connect(live, 0)));
      const prng = new Prng(SEED + TYPES.indexOf(winner));
      const model = MODELS[winner];
      const others = TYPES.filter((type) => type !== winner);
      // A hash's rows can have any name and value.
      for (const loser of byMode<Type[]>([winner === 'hash' ? prng.pick(others) : 'hash'], others)) {
        const what = `against ${loser} (TEST_SEED=${SEED})`;
        const items = randomItems(prng, 2 * ELEMENTS + 1);
        const [lost, won, later] = [items.slice(0, ELEMENTS), items.slice(ELEMENTS, -1), items[2 * ELEMENTS]];
        const sides = await stage.rowsOfEach(lost.map(MODELS[loser].add), won.map(model.add));
        // The loser's staged rows force a full load, but only until they are swept.
        sides[0] = new Map([...sides[0]].filter(([, row]) => !awaitsHeader(new Map(), newestDot(row))));
        const planted = async (order = sides): Promise<string> => {
          const key = stage.newName();
          for (const rows of order) await stage.plant(0, key, rows);
          return key;
        };
        const run = (line: string, key: string): Promise<ReplyTree> =>
          prng.pick(clients).run(line.replace('$key', key));

        const key = await planted();
        const count = await run(model.count, key);
        const elements = await elementsOf(prng.pick(clients), model, key);
        t.is(count, `:${elements.length}`, what);
        const own = won.map((item) => JSON.stringify(model.shown(item))).sort();
        t.deepEqual(
          elements.filter((element) => own.includes(element)),
          own,
          what,
        );
        // A stream has one more row, with its counts.
        const ambiguous = lost.filter((item) => isAmbiguous(winner, loser, item)).length + Number(loser === 'stream');
        t.true(elements.length <= own.length + ambiguous, what);
        await run('MEMORY USAGE $key', key);
        await run(`RESTORE $key 0 ${quoted(await run('DUMP $key', key))}`, `${key}copy`);
        t.deepEqual(await elementsOf(clients[0], model, `${key}copy`), elements, what);

        // The other order of arrival. `EXPIRE` replaces both headers before anything is loaded.
        const resolved = await planted(sides.toReversed());
        for (const line of ['EXPIRE $key 9000', 'MEMORY USAGE $key', model.add(later)]) await run(line, resolved);
        t.is(await run(model.count, resolved), `:${elements.length + 1}`, what);
        const expected = [...elements, JSON.stringify(model.shown(later))].sort();
        t.deepEqual(await elementsOf(prng.pick(clients), model, resolved), expected, what);

        for (const line of [...COMMAND_LINES[winner], ...COMMAND_LINES.any]) {
          if (/\$(?!key|new)/.test(line) || !prng.chance(byMode(0.04, 1))) continue;
          const used = await planted();
          const request = line.replaceAll('$key', used).replaceAll('$new', `${used}new`);
          const [, type, left] = await prng
            .pick(clients)
            .send(request, `TYPE ${used}`, model.count.replace('$key', used));
          if (type === `+${winner}`)
            t.is(left, `:${(await elementsOf(clients[0], model, used)).length}`, `${line} ${what}`);
        }
      }
    },
  );
}
