/** Commands that read and write fields of a hash. */

import { binaryText } from '../../../../cluster/bytes/short-bytes.js';
import type { CommandRow } from '../../../commands/command.js';
import { wrongArity } from '../../../commands/command-error.js';
import { elementScan, isPacked } from '../../../commands/element-scan.js';
import { onKey } from '../../../commands/on-key.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { HASH, type Keyed } from '../../../datatypes/keyed.js';
import { LOOKED_UP, NAMED, PAIRS } from '../../../datatypes/needed-elements.js';
import { replySizeError } from '../../../datatypes/reply-size.js';
import { eachOf, inSteps } from '../../../datatypes/work.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import { writeField, writeValue } from './field-replies.js';

type HashRun = KeyFunction<Keyed>['run'];

/** Returns a check that rejects a field without a value. */
function pairsOnly(name: string): (args: readonly Buffer[]) => string | undefined {
  return (args) => (args.length % 2 === 0 ? undefined : wrongArity(name));
}

/** Implements `HSET` and `HMSET`. `reply` receives the number of new fields. */
function setFields(reply: (out: ReplyBuffer, added: number) => void): HashRun {
  return (hash, { args, out }) => {
    const sizeBefore = hash.size;
    const set = (pair: number) => hash.set(binaryText(args[2 * pair + 2]), args[2 * pair + 3]);
    return inSteps(args.length / 2 - 1, set, () => reply(out, hash.size - sizeBefore));
  };
}

/** Replies with the number of field arguments for which `counts` returns true. */
function countFields(counts: (hash: Keyed, field: string) => boolean): HashRun {
  return function* (hash, { args, out }) {
    let count = 0;
    yield* eachOf(args.slice(2), (field) => {
      if (counts(hash, binaryText(field))) count++;
    });
    out.integer(count);
    return undefined;
  };
}

/** Corresponds to Redis's `hash-max-listpack-entries`. */
const PACKED_FIELDS_MAX = 512;

export const fieldCommands: readonly CommandRow[] = [
  onKey(HASH, {
    name: 'hset',
    needs: PAIRS,
    onlyAdds: () => true,
    complexity: 'O(F) for F named fields',
    summary: 'Set fields of a hash. Returns how many of them are new',
    check: pairsOnly('hset'),
    run: setFields((out, added) => out.integer(added)),
  }),
  onKey(HASH, {
    name: 'hmset',
    needs: PAIRS,
    onlyAdds: () => true,
    complexity: 'O(F) for F named fields',
    summary: 'Set fields of a hash',
    check: pairsOnly('hmset'),
    run: setFields((out) => out.ok()),
  }),
  onKey(HASH, {
    name: 'hsetnx',
    needs: NAMED,
    summary: 'Set a field of a hash, only if it does not exist',
    run(hash, { args, out }) {
      const field = binaryText(args[2]);
      out.integer(!hash.has(field) && hash.set(field, args[3]) ? 1 : 0);
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hget',
    needs: LOOKED_UP,
    summary: 'Get the value of a field of a hash',
    run(hash, { args, out }) {
      writeValue(out, hash, binaryText(args[2]));
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hmget',
    needs: LOOKED_UP,
    complexity: 'O(F) for F named fields',
    summary: 'Get the values of several fields of a hash',
    run(hash, { args, out }) {
      const values = args.slice(2).map((field) => hash.get(binaryText(field)));
      const error = replySizeError(values.map((value) => value?.length ?? 0));
      if (error !== undefined) return error;
      out.array(values.length);
      for (const value of values) {
        if (value === undefined) out.nullBulk();
        else out.bulk(value);
      }
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hdel',
    needs: NAMED,
    complexity: 'O(F) for F named fields',
    summary: 'Delete fields of a hash. Returns the number removed',
    run: countFields((hash, field) => hash.delete(field)),
  }),
  onKey(HASH, {
    name: 'hexists',
    needs: LOOKED_UP,
    summary: 'Check whether a hash has a field',
    run: countFields((hash, field) => hash.has(field)),
  }),
  onKey(HASH, {
    name: 'hlen',
    needs: NAMED,
    summary: 'Count the fields of a hash',
    run(hash, { out }) {
      out.integer(hash.size);
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hstrlen',
    needs: LOOKED_UP,
    summary: "Count the bytes in a hash field's value",
    run(hash, { args, out }) {
      out.integer(hash.get(binaryText(args[2]))?.length ?? 0);
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hgetall',
    complexity: 'O(N) to load and return all N fields',
    summary: 'Get all fields of a hash with their values',
    *run(hash, { out }) {
      out.map(hash.size);
      yield* eachOf(hash.each(), ({ name, value }) => {
        writeField(out, name);
        out.bulk(value);
      });
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hkeys',
    complexity: 'O(N) to load and return all N fields',
    summary: 'Get all fields of a hash',
    *run(hash, { out }) {
      out.array(hash.size);
      yield* eachOf(hash.names(), (field) => writeField(out, field));
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hvals',
    complexity: 'O(N) to load and return all N fields',
    summary: 'Get all values of a hash',
    *run(hash, { out }) {
      out.array(hash.size);
      yield* eachOf(hash.each(), ({ value }) => out.bulk(value));
      return undefined;
    },
  }),
  onKey(HASH, {
    name: 'hscan',
    complexity: 'O(C) per call with COUNT C; a small collection is read whole',
    summary: 'Iterate over the fields of a hash and their values. A scan can continue at any node',
    ...elementScan<Keyed>(
      (hash) => isPacked(hash, PACKED_FIELDS_MAX, (field) => hash.get(field)?.length ?? 0),
      (hash, field) => [hash.get(field) ?? Buffer.alloc(0)],
      'NOVALUES',
    ),
  }),
];
