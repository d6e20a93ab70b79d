import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import { appendUpdate, setBitUpdate, setRangeUpdate } from '../../cluster/updates/string-operations.js';
import type { Update } from '../../cluster/updates/update.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { parseDecimal } from '../../cluster/versioning/decimal.js';
import { foldSiblings } from '../../cluster/versioning/folded.js';
import { encodeRequest } from '../../server/datatypes/key-function.js';
import { DB } from './row-name.js';

const LENGTH_MAX = 2 ** 20;

/** Read-modify-write commands on strings. */
const UPDATES: Readonly<Record<string, (...args: readonly string[]) => Update>> = {
  append: (text = '') => appendUpdate(Buffer.from(text), LENGTH_MAX),
  setrange: (offset, text = '') => setRangeUpdate(Number(offset), Buffer.from(text)),
  setbit: (offset, bit) => setBitUpdate(Number(offset), bit === '1' ? 1 : 0),
  incrbyfloat(text = '') {
    const by = parseDecimal(Buffer.from(text));
    if (typeof by !== 'object') throw new RangeError(`${text} is not a number`);
    return { kind: 'increment', by, isFloat: true };
  },
  incrby: (by = '') => ({ kind: 'increment', by: { units: BigInt(by), scale: 0 }, isFloat: false }),
};

/** Commands whose reply is 1 if they were applied and 0 otherwise. */
const CONDITIONAL: Readonly<Record<string, (nowMs: number, ...args: readonly string[]) => Update>> = {
  del: () => ({ kind: 'delete', context: undefined }),
  pexpire: (nowMs, ms) => ({ kind: 'expire', condition: 0, expiryMs: Math.floor(nowMs) + Number(ms) }),
  persist: () => ({ kind: 'expire', condition: 0, expiryMs: 0 }),
  setnx: (_nowMs, text = '') => ({
    kind: 'set',
    condition: 'absent',
    keepExpiry: false,
    expiryMs: 0,
    value: Buffer.from(text),
    context: undefined,
    returnsPrevious: false,
  }),
};

/** Runs a single-key command whose first argument is the key. The reply is flattened by `wordsOf`. `pexpire` needs `nowMs`, and without it `get` ignores TTLs. */
export function runCommand(
  keys: Keys,
  words: readonly string[],
  done: (failure: Failure | undefined, reply: string) => void,
  nowMs = 0,
): void {
  const [name = '', key = '', ...args] = words;
  const address = keys.addressOf(keys.storedDatabase(DB), Buffer.from(key));
  const conditional = CONDITIONAL[name]?.(nowMs, ...args);
  if (conditional !== undefined) {
    keys.modify(address, conditional, undefined, (_state, failure, isApplied) =>
      done(failure, isApplied ? ':1' : ':0'),
    );
    return;
  }
  if (name === 'set') {
    const written = { tombstone: false, expiryMs: 0, value: Buffer.from(args[0] ?? '') };
    keys.put(address, undefined, written, undefined, (_state, failure) => done(failure, '+OK'));
    return;
  }
  if (name === 'get') {
    keys.get(address, undefined, (_state, failure, object) => {
      const [newest] = object === undefined ? [] : foldSiblings(decodeObject(object).siblings, nowMs);
      done(
        failure,
        newest === undefined || (newest.expiryMs !== 0 && newest.expiryMs <= nowMs) ? '' : newest.value.toString(),
      );
    });
    return;
  }
  const update = UPDATES[name]?.(...args);
  if (update !== undefined) {
    keys.modify(address, update, undefined, (_state, failure, _isApplied, answer) =>
      done(failure, answer?.toString() ?? ''),
    );
    return;
  }
  const request = encodeRequest(
    words.map((word) => Buffer.from(word)),
    2,
  );
  keys.command(address, request, (failure, reply) => done(failure, wordsOf(reply?.toString() ?? '')));
}

/** Flattens a RESP reply to space-separated words, dropping the length headers. */
export function wordsOf(reply: string): string {
  const lines = reply.split('\r\n').filter(Boolean);
  return lines.length === 1 ? (lines[0] ?? '') : lines.filter((line) => !/^[*$]/.test(line)).join(' ');
}
