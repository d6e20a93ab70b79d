/** The commands that `growth.ts` uses to treat every collection type as a map from names to values. */
type Words = readonly string[];
type Entry = [name: string, value: string];

export interface CollectionCommands {
  /**
   * Builds a command that adds an element derived from a unique number. `element` returns its entry, given the reply.
   */
  add(key: string, number: number): { readonly words: Words; element(reply: string): Entry };
  update?(key: string, name: string, value: string): Words;
  increment?(key: string, name: string, by: number): Words;
  /** The reply is 1 if the element was removed. */
  remove(key: string, name: string): Words;
  read(key: string): Words;
  parse(reply: Words): Entry[];
}

const PRESENT = 'present';

/** The first and last word of each group of `size` words. */
function entriesOf(words: Words, size: number): Entry[] {
  return Array.from({ length: words.length / size }, (_, at) => [words[at * size], words[(at + 1) * size - 1]]);
}

const namesOf = (reply: Words): Entry[] => reply.map((name) => [name, PRESENT]);

export const COLLECTION_COMMANDS: Readonly<Record<string, CollectionCommands>> = {
  hash: {
    add: (key, number) => ({ words: ['hset', key, `e${number}`, '0'], element: () => [`e${number}`, '0'] }),
    update: (key, name, value) => ['hset', key, name, value],
    increment: (key, name, by) => ['hincrby', key, name, `${by}`],
    remove: (key, name) => ['hdel', key, name],
    read: (key) => ['hgetall', key],
    parse: (reply) => entriesOf(reply, 2),
  },
  set: {
    add: (key, number) => ({ words: ['sadd', key, `e${number}`], element: () => [`e${number}`, PRESENT] }),
    remove: (key, name) => ['srem', key, name],
    read: (key) => ['smembers', key],
    parse: namesOf,
  },
  zset: {
    add: (key, number) => ({ words: ['zadd', key, '0', `e${number}`], element: () => [`e${number}`, '0'] }),
    update: (key, name, value) => ['zadd', key, value, name],
    increment: (key, name, by) => ['zincrby', key, `${by}`, name],
    remove: (key, name) => ['zrem', key, name],
    read: (key) => ['zrange', key, '0', '-1', 'withscores'],
    parse: (reply) => entriesOf(reply, 2),
  },
  list: {
    add: (key, number) => ({
      words: [number % 2 === 0 ? 'lpush' : 'rpush', key, `e${number}`],
      element: () => [`e${number}`, PRESENT],
    }),
    remove: (key, name) => ['lrem', key, '1', name],
    read: (key) => ['lrange', key, '0', '-1'],
    parse: namesOf,
  },
  stream: {
    add: (key, number) => ({
      words: ['xadd', key, `${number}-0`, 'field', 'value'],
      element: (id) => [id, 'value'],
    }),
    remove: (key, id) => ['xdel', key, id],
    read: (key) => ['xrange', key, '-', '+'],
    parse: (reply) => entriesOf(reply, 3),
  },
  array: {
    add: (key, index) => ({ words: ['arset', key, `${index}`, '0'], element: () => [`${index}`, '0'] }),
    update: (key, index, value) => ['arset', key, index, value],
    remove: (key, index) => ['ardel', key, index],
    read: (key) => ['arscan', key, '0', '1000000'],
    parse: (reply) => entriesOf(reply, 2),
  },
};
