/** `RENAME`, `RENAMENX`, `COPY` and `MOVE`: one step, whatever others do with the two keys meanwhile. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { decodeObject } from '../../../cluster/version/codec.js';
import type { FoldedSibling } from '../../../cluster/version/counter-fold.js';
import type { Written } from '../../../cluster/version/encoded.js';
import { foldSiblings } from '../../../cluster/version/folded.js';
import { keyExpiryMs } from '../../../cluster/version/key-expiry.js';
import { isLive, type VersionVector } from '../../../cluster/version/object.js';
import type { Server } from '../../server.js';
import { storedDatabaseOf } from '../arguments/database-argument.js';
import { refusesKey } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { SYNTAX_ERROR } from '../errors.js';
import { keepsSiblings, readable, shownAt, shownExpiryMs } from '../shown-sibling.js';
import { getStep, inOneStep, modifyStep, putStep, type Steps } from '../steps.js';
import { copyCollection, putCollection } from './put-collection.js';

const NO_SUCH_KEY = 'ERR no such key';
const SAME_OBJECT = 'ERR source and destination objects are the same';
const NOTHING_SEEN: VersionVector = new Map();

/** The outcome: done, no value under the old key, or the new key already exists. */
type Outcome = 'done' | 'no source' | 'not free';

interface Transfer {
  readonly source: Address;
  readonly target: Address;
  /** Whether the new key may already exist. */
  readonly replaces: boolean;
  readonly keepsSource: boolean;
}

/** Runs the transfer. `answer` then writes the reply, or returns the text of an error. */
function run(call: Call, transfer: Transfer, answer: (outcome: Outcome) => string | undefined): void {
  const wanted = [transfer.source, transfer.target].map((address) => ({ address, reads: true }));
  const { server, connection } = call;
  // Behind a command of `EXEC` or of a script, another one may change the source.
  const isLast = connection.asksCluster && connection.executing === 0;
  inOneStep(call, wanted, (within) => transferred(server, within, transfer, isLast), answer);
}

function* transferred(
  server: Server,
  within: Keys,
  { source, target, replaces, keepsSource }: Transfer,
  isLast: boolean,
): Steps<Outcome | Failure> {
  const isSame = source.db === target.db && source.key === target.key;
  // An open collection does not see an expiry that an earlier command of the same transaction has changed.
  const expiryMs = isLast ? undefined : yield* currentExpiryMs(server, within, source);
  if (typeof expiryMs === 'object') return expiryMs;
  const large = isSame ? undefined : within.openKey(source);
  if (large !== undefined) {
    const collection = {
      type: large.live.type.name,
      expiryMs: expiryMs ?? large.expiryMs,
      each: () => large.live.each(),
    };
    const copied = yield* copyCollection(within, target, collection, replaces, () => isLast && within.runsAlone());
    if (copied !== undefined) {
      if (typeof copied === 'object') return copied;
      if (!copied) return 'not free';
      if (keepsSource) return 'done';
      const { failure } = yield* modifyStep(within, source, { kind: 'delete', context: undefined });
      return failure ?? 'done';
    }
  }
  const { failure, object } = yield* getStep(within, source);
  if (failure !== undefined) return failure;
  const { clock, siblings } = object === undefined ? { clock: NOTHING_SEEN, siblings: [] } : decodeObject(object);
  const nowMs = server.clock.nowMs();
  const values = foldSiblings(siblings, nowMs);
  const shown = keepsSiblings(server, source) ? values : values.slice(0, 1);
  const live = shown.filter((value) => isLive(value, nowMs));
  const [newest] = live;
  if (newest === undefined) return 'no source';
  if (isSame) return replaces ? 'done' : 'not free';
  const written =
    newest.kind === undefined
      ? yield* writeStrings(server, within, target, live, replaces)
      : yield* writeCollection(within, target, newest, replaces);
  if (written !== 'done' || keepsSource) return written;
  const deleted = yield* modifyStep(within, source, { kind: 'delete', context: clock });
  return deleted.failure ?? 'done';
}

/** Absolute, ms; 0: never. Undefined: there is no such key. */
function* currentExpiryMs(server: Server, within: Keys, address: Address): Steps<number | undefined | Failure> {
  const { failure, object } = yield* getStep(within, address);
  if (failure !== undefined) return failure;
  const read = readable(server, object);
  const at = shownAt(server, address, read);
  return read === undefined || at < 0 ? undefined : shownExpiryMs(read, at);
}

function* writeCollection(
  within: Keys,
  target: Address,
  source: FoldedSibling,
  replaces: boolean,
): Steps<Outcome | Failure> {
  const written = yield* putCollection(within, target, source.value, keyExpiryMs(source), replaces);
  return typeof written === 'object' ? written : written ? 'done' : 'not free';
}

/** Writes all siblings if the application merges them, else the shown value. The newest is written last. */
function* writeStrings(
  server: Server,
  within: Keys,
  target: Address,
  siblings: readonly FoldedSibling[],
  replaces: boolean,
): Steps<Outcome | Failure> {
  const values = siblings
    .filter(({ kind }) => kind === undefined)
    .map(({ value, expiryMs }): Written => ({ tombstone: false, expiryMs, value }))
    .reverse();
  let context = keepsSiblings(server, target) ? NOTHING_SEEN : undefined;
  for (const [index, written] of values.entries()) {
    if (index === 0 && !replaces) {
      const { failure, applied } = yield* modifyStep(within, target, {
        kind: 'set',
        condition: 'absent',
        keepExpiry: false,
        expiryMs: written.expiryMs,
        value: Buffer.from(written.value),
        context,
        answersPrevious: false,
      });
      if (failure !== undefined || !applied) return failure ?? 'not free';
    } else {
      const failure = yield* putStep(within, target, context, written);
      if (failure !== undefined) return failure;
    }
    // The other siblings are added to the first one.
    context = NOTHING_SEEN;
  }
  return 'done';
}

const rename: Handler = (call) => {
  const transfer = renaming(call, true);
  if (transfer === undefined) return;
  const { slot } = call;
  run(call, transfer, (outcome) => {
    if (outcome === 'no source') return NO_SUCH_KEY;
    slot.out.ok();
    return undefined;
  });
};

const renameNx: Handler = (call) => {
  const transfer = renaming(call, false);
  if (transfer === undefined) return;
  const { slot } = call;
  run(call, transfer, (outcome) => {
    if (outcome === 'no source') return NO_SUCH_KEY;
    slot.out.integer(outcome === 'done' ? 1 : 0);
    return undefined;
  });
};

function renaming(call: Call, replaces: boolean): Transfer | undefined {
  const { connection, args } = call;
  if (refusesKey(call, args[1]) || refusesKey(call, args[2])) return undefined;
  const [source, target] = [connection.addressOf(args[1]), connection.addressOf(args[2])];
  return { source, target, replaces, keepsSource: false };
}

const copy: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[1]) || refusesKey(call, args[2])) return;
  let db = connection.db;
  let replaces = false;
  for (let i = 3; i < args.length; i++) {
    const word = keyword(args[i]);
    if (word === 'REPLACE') {
      replaces = true;
    } else if (word === 'DB' && i + 1 < args.length) {
      const chosen = storedDatabaseOf(server, args[++i]);
      if (typeof chosen === 'string') return refuse(server, slot, chosen);
      db = chosen;
    } else {
      return refuse(server, slot, SYNTAX_ERROR);
    }
  }
  const source = connection.addressOf(args[1]);
  const target = connection.session.addressOf(db, args[2]);
  if (source.db === target.db && source.key === target.key) return refuse(server, slot, SAME_OBJECT);
  run(call, { source, target, replaces, keepsSource: true }, (outcome) => {
    slot.out.integer(outcome === 'done' ? 1 : 0);
    return undefined;
  });
};

const move: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[1])) return;
  const db = storedDatabaseOf(server, args[2]);
  if (typeof db === 'string') return refuse(server, slot, db);
  if (db === connection.db) return refuse(server, slot, SAME_OBJECT);
  const source = connection.addressOf(args[1]);
  const transfer = { source, target: source.in(db), replaces: false, keepsSource: false };
  run(call, transfer, (outcome) => {
    slot.out.integer(outcome === 'done' ? 1 : 0);
    return undefined;
  });
};

/** `RENAME`, `RENAMENX`, `COPY`, `MOVE`. */
export const renameCommands: readonly CommandRow[] = [
  { name: 'rename', summary: 'Rename a key. It is one step', run: rename },
  { name: 'renamenx', summary: 'Rename a key, only if the new key does not exist. It is one step', run: renameNx },
  {
    name: 'copy',
    complexity: 'O(N) worst case for collections, where N is the number of nested items. O(1) for string values.',
    summary: 'Copy a key. It is one step',
    run: copy,
  },
  { name: 'move', summary: 'Move a key to another database. It is one step', run: move },
];
