/** For each type: random commands with the actions that they stand for, and how to read the whole value. */
import { Sketch } from '../../../cluster/versioning/hyperloglog/sketch.js';
import type { Prng } from '../world/prng.js';
import { type Action, NEVER, TEXT, type Value, type View } from './oracle.js';

export type Send = (...words: readonly (string | number)[]) => Promise<string>;

export interface Draw {
  readonly random: Prng;
  readonly key: string;
  readonly view: View | undefined;
  /** A number that grows with each command. */
  readonly serial: number;
  deadline(): number;
}

export interface Command {
  readonly actions: readonly Action[];
  /** Resolves to the last reply. */
  run(send: Send): Promise<string>;
}

/** Each element's text, with its deadline if it has one. */
export type Contents = Record<string, string>;

export interface ValueType {
  readonly isString: boolean;
  /** The command that sets elements. Undefined for strings. */
  assign?(draw: Draw, key: string): { values: Record<string, Value>; words: (string | number)[] };
  /** The commands besides those that every key has. Undefined if the drawn one does not apply. */
  draw(draw: Draw): Command | undefined;
  read(send: Send, key: string): Promise<Contents>;
}

const NAMES = [...'abcdef'];
/** Stands for the metadata, which keeps a stream in existence. */
const STREAM = '#';

const command = (action: Action, ...words: readonly (string | number)[]): Command => ({
  actions: [action],
  run: (send) => send(...words),
});
const wordsIn = (reply: string): string[] => (/^(\*0|\$-1)?$/.test(reply) ? [] : reply.split(' '));
const pairsIn = (words: readonly string[]): Contents =>
  Object.fromEntries(words.flatMap((name, at) => (at % 2 === 0 ? [[name.replace(':', ''), words[at + 1]]] : [])));
const someNames = ({ random }: Draw): string[] => [
  ...new Set([random.pick(NAMES), random.pick(NAMES)].slice(random.below(2))),
];
const amount = ({ random }: Draw): number => random.pick([-1, 1, 1, 1]) * random.between(1, 50);
const someValue = ({ random, serial }: Draw): number | string =>
  random.chance(0.2) ? `text${serial}` : random.pick([7, 100 * serial]);

function existing({ random, view }: Draw): string | undefined {
  const names = Object.keys(view?.fields ?? {}).filter((name) => name !== STREAM);
  return names.length === 0 ? undefined : random.pick(names);
}

function assignment(
  name: string,
  value: (draw: Draw) => Value,
  words: (name: string, value: Value) => (string | number)[],
): ValueType['assign'] {
  return (draw, key) => {
    const values = Object.fromEntries(someNames(draw).map((each) => [each, value(draw)]));
    return { values, words: [name, key, ...Object.entries(values).flatMap(([each, given]) => words(each, given))] };
  };
}

function removal(draw: Draw, name: string): Command {
  const element = draw.random.pick(NAMES);
  return command({ kind: 'remove', name: element }, name, draw.key, element);
}

function increment(
  draw: Draw,
  words: (name: string, by: number) => (string | number)[],
  name = draw.random.pick(NAMES.slice(0, 3)),
): Command {
  const by = amount(draw);
  return command({ kind: 'increment', name, by }, ...words(name, by));
}

function fieldExpiry(draw: Draw): Command | undefined {
  const [name, deadline] = [existing(draw), draw.deadline()];
  if (name === undefined) return undefined;
  const words = deadline === NEVER ? ['hpersist', draw.key] : ['hpexpireat', draw.key, deadline];
  return command({ kind: 'expire', name, deadline }, ...words, 'FIELDS', 1, name);
}

const HASH: ValueType = {
  isString: false,
  assign: assignment('hset', someValue, (name, value) => [name, `${value}`]),
  draw: (draw) =>
    draw.random.chance(0.6) ? increment(draw, (name, by) => ['hincrby', draw.key, name, by]) : removal(draw, 'hdel'),
  async read(send, key) {
    const values = pairsIn(wordsIn(await send('hgetall', key)));
    const names = Object.keys(values);
    const deadlines =
      names.length === 0 ? [] : wordsIn(await send('hpexpiretime', key, 'FIELDS', names.length, ...names));
    return Object.fromEntries(
      names.map((name, at) => [name, values[name] + (deadlines[at] === ':-1' ? '' : `@${deadlines[at].slice(1)}`)]),
    );
  },
};

/** An element is named after its first value, and keeps that name as the start of later values. */
const LIST: ValueType = {
  isString: false,
  assign({ random, serial }, key) {
    const names = ['p', 'q', 'r'].slice(random.below(3)).map((letter) => `${letter}${serial}`);
    return {
      values: Object.fromEntries(names.map((name) => [name, name])),
      words: [random.pick(['rpush', 'lpush']), key, ...names],
    };
  },
  draw(draw) {
    const [{ key, random, serial, view }, name] = [draw, existing(draw)];
    if (name === undefined) return undefined;
    const [before, value] = [`${view?.fields[name].value}`, `${name}.${serial}`];
    if (random.chance(0.6)) return command({ kind: 'remove', name }, 'lrem', key, 1, before);
    const run = async (send: Send) => send('lset', key, (await send('lpos', key, before)).slice(1), value);
    return { actions: [{ kind: 'assign', values: { [name]: value } }], run };
  },
  async read(send, key) {
    const values = wordsIn(await send('lrange', key, 0, -1));
    // A duplicate must not vanish in the record.
    return Object.fromEntries(
      values.map((value, at) => [values.indexOf(value) === at ? value.split('.')[0] : at, value]),
    );
  },
};

export const VALUE_TYPES: Readonly<Record<string, ValueType>> = {
  counter: {
    isString: true,
    draw(draw) {
      if (draw.random.chance(0.8)) return increment(draw, (_, by) => ['incrby', draw.key, by], TEXT);
      const [value, deadline] = [someValue(draw), draw.deadline()];
      return command(
        { kind: 'set', value, deadline },
        'set',
        draw.key,
        value,
        ...(deadline === NEVER ? [] : ['PXAT', deadline]),
      );
    },
    read: async (send, key) => Object.fromEntries(wordsIn(await send('get', key)).map((value) => [TEXT, value])),
  },
  hyperloglog: {
    isString: true,
    draw: ({ key, serial }) => command({ kind: 'unite', element: `e${serial}` }, 'pfadd', key, `e${serial}`),
    async read(send, key) {
      const count = (await send('pfcount', key)).slice(1);
      return Object.fromEntries(count === '0' ? [] : [[TEXT, count]]);
    },
  },
  hash: HASH,
  'hash with field TTLs': { ...HASH, draw: (draw) => (draw.random.chance(0.5) ? fieldExpiry(draw) : HASH.draw(draw)) },
  set: {
    isString: false,
    assign: assignment(
      'sadd',
      () => '',
      (name) => [name],
    ),
    draw: (draw) => removal(draw, 'srem'),
    read: async (send, key) => Object.fromEntries(wordsIn(await send('smembers', key)).map((name) => [name, ''])),
  },
  'sorted set': {
    isString: false,
    assign: assignment(
      'zadd',
      ({ random, serial }) => random.pick([7, 100 * serial]),
      (name, score) => [`${score}`, name],
    ),
    draw: (draw) =>
      draw.random.chance(0.6) ? increment(draw, (name, by) => ['zincrby', draw.key, by, name]) : removal(draw, 'zrem'),
    read: async (send, key) => pairsIn(wordsIn(await send('zrange', key, 0, -1, 'WITHSCORES'))),
  },
  list: LIST,
  array: {
    isString: false,
    assign({ random, serial }, key) {
      const index = random.below(NAMES.length);
      return { values: { [index]: `v${serial}` }, words: ['arset', key, index, `v${serial}`] };
    },
    draw({ key, random }) {
      const name = `${random.below(NAMES.length)}`;
      return command({ kind: 'remove', name }, 'ardel', key, name);
    },
    read: async (send, key) => pairsIn(wordsIn(await send('arscan', key, 0, NAMES.length))),
  },
  stream: {
    isString: false,
    assign: ({ serial }, key) => ({
      values: { [`${serial}-0`]: 'value', [STREAM]: '' },
      words: ['xadd', key, `${serial}-0`, 'field', 'value'],
    }),
    draw(draw) {
      const name = existing(draw);
      return name === undefined
        ? undefined
        : command({ kind: 'assign', values: { [STREAM]: '' }, removes: name }, 'xdel', draw.key, name);
    },
    read: async (send, key) => pairsIn(wordsIn(await send('xrange', key, '-', '+')).filter((word) => word !== 'field')),
  },
};

export function drawCommand(type: ValueType, draw: Draw): Command | undefined {
  const { key, random } = draw;
  const choice = random.below(100);
  if (choice < 6) return command({ kind: 'delete' }, 'del', key);
  if (choice < 22) {
    const deadline = draw.deadline();
    return command(
      { kind: 'expire', deadline },
      ...(deadline === NEVER ? ['persist', key] : ['pexpireat', key, deadline]),
    );
  }
  if (type.assign === undefined || choice >= 62) return type.draw(draw);
  const source = choice < 26 ? `{${key}}source` : key;
  const { values, words } = type.assign(draw, source);
  if (source === key) return command({ kind: 'assign', values }, ...words);
  return {
    actions: [{ kind: 'delete' }, { kind: 'assign', values }],
    run: (send) => send(...words).then(() => send('rename', source, key)),
  };
}

/** What `ValueType.read` must return. */
export function contentsOf(view: View | undefined): Contents {
  const fields = Object.entries(view?.fields ?? {}).filter(([name]) => name !== STREAM);
  return Object.fromEntries(
    fields.map(([name, { value, deadline }]) => [name, textOf(value) + (deadline === NEVER ? '' : `@${deadline}`)]),
  );
}

function textOf(value: Value): string {
  if (typeof value !== 'object') return `${value}`;
  const sketch = Sketch.empty();
  for (const element of value) sketch.add(Buffer.from(element));
  sketch.serialize();
  return `${sketch.count()}`;
}
