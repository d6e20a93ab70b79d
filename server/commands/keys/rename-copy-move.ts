/** `RENAME`, `RENAMENX`, `COPY` and `MOVE`. Each is atomic across both keys. */

import { keyStateOf } from '../../../cluster/collections/key-state.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { clockIn } from '../../../cluster/versioning/codec.js';
import { storedDatabaseOf } from '../arguments/database-argument.js';
import { keyAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { fail, NO_SUCH_KEY, SYNTAX_ERROR } from '../command-error.js';
import { DELETE, putString, readRow, update } from '../key-access.js';
import { runAtomically, type Steps } from '../program.js';
import { OK, type Reply } from '../reply.js';
import type { Server } from '../server.js';
import { contextOfPlainPut, EMPTY_CONTEXT, setIfAbsent } from '../strings/put-string.js';
import { hasVisibleValue, keepsSiblings } from '../visible-sibling.js';
import { copyCollection } from './copy-collection.js';

const SAME_OBJECT = 'ERR source and destination objects are the same';

/** The outcome: done, no value under the old key, or the new key already exists. */
type Outcome = 'done' | 'no source' | 'not free';

interface Transfer {
  readonly source: Address;
  readonly target: Address;
  /** Whether to overwrite an existing target key. */
  readonly replaces: boolean;
  readonly keepsSource: boolean;
}

function run(call: Call, transfer: Transfer, reply = (outcome: Outcome): Reply => (outcome === 'done' ? 1 : 0)): void {
  const { server, job } = call;
  const { source, target, keepsSource } = transfer;
  // In an `EXEC` or a script, a later command may change the source.
  const isLast = !job.isNested;
  runAtomically(call, [source, target], function* (tx) {
    const outcome = yield* transferKey(server, tx, transfer, isLast);
    if (outcome !== 'done')
      for (const address of keepsSource ? [target] : [source, target]) tx.leaveUnchanged?.(address);
    return reply(outcome);
  });
}

function* transferKey(server: Server, tx: Keys, transfer: Transfer, isLast: boolean): Steps<Outcome> {
  const { source, target, replaces, keepsSource } = transfer;
  if (source.name === target.name) {
    if (!hasVisibleValue(server, source, yield* readRow(tx, source), tx.nowMs())) return 'no source';
    return replaces ? 'done' : 'not free';
  }
  const open = tx.openKey(source);
  if (open?.live.type.name === undefined) return yield* transferString(server, tx, transfer);
  const collection = { type: open.live.type.name, expiryMs: open.expiryMs, each: () => open.live.each() };
  if (!(yield* copyCollection(tx, target, collection, replaces, () => isLast && tx.requireOwnBatch())))
    return 'not free';
  if (!keepsSource) yield* update(tx, source, DELETE);
  return 'done';
}

/** Copies all siblings if the keyspace exposes them, otherwise only the merged value. The newest is written last. */
function* transferString(server: Server, tx: Keys, transfer: Transfer): Steps<Outcome> {
  const { source, target, replaces, keepsSource } = transfer;
  const object = yield* readRow(tx, source);
  if (object === undefined) return 'no source';
  const { newest, siblings } = keyStateOf(server.node, source, object, tx.nowMs());
  // A collection only gets here if it has no live elements, so it counts as missing.
  if (newest === undefined || newest.kind !== undefined) return 'no source';
  const [oldest, ...others] = keepsSiblings(server, source)
    ? [newest, ...siblings].filter(({ kind }) => kind === undefined).reverse()
    : [newest];
  const clock = clockIn(object);
  if (replaces) yield* putString(tx, target, contextOfPlainPut(server, target), oldest.value, oldest);
  else if (!(yield* update(tx, target, setIfAbsent(server, target, oldest.value, oldest)))) return 'not free';
  for (const { value, expiryMs } of others) yield* putString(tx, target, EMPTY_CONTEXT, value, { expiryMs });
  if (!keepsSource) yield* update(tx, source, { kind: 'delete', context: clock });
  return 'done';
}

function renameHandler(replaces: boolean): Handler {
  return (call) =>
    run(call, { source: keyAt(call, 1), target: keyAt(call, 2), replaces, keepsSource: false }, (outcome) => {
      if (outcome === 'no source') fail(NO_SUCH_KEY);
      return replaces ? OK : Number(outcome === 'done');
    });
}

const copy: Handler = (call) => {
  const { args } = call;
  const source = keyAt(call, 1);
  let target = keyAt(call, 2);
  let replaces = false;
  for (let i = 3; i < args.length; i++) {
    const word = keyword(args[i]);
    if (word === 'REPLACE') replaces = true;
    else if (word === 'DB' && i + 1 < args.length) target = target.in(storedDatabaseOf(call, args[++i]));
    else fail(SYNTAX_ERROR);
  }
  if (source.name === target.name) fail(SAME_OBJECT);
  run(call, { source, target, replaces, keepsSource: true });
};

const move: Handler = (call) => {
  const source = keyAt(call, 1);
  const db = storedDatabaseOf(call, call.args[2]);
  if (db === source.db) fail(SAME_OBJECT);
  run(call, { source, target: source.in(db), replaces: false, keepsSource: false });
};

export const renameCommands: readonly CommandRow[] = [
  {
    name: 'rename',
    complexity: 'O(N) to rewrite all N elements',
    summary: 'Atomically rename a key',
    run: renameHandler(true),
  },
  {
    name: 'renamenx',
    complexity: 'O(N) to rewrite all N elements',
    summary: 'Atomically rename a key, only if the new key does not exist',
    run: renameHandler(false),
  },
  {
    name: 'copy',
    complexity: 'O(N) to rewrite all N elements',
    summary: 'Atomically copy a key',
    run: copy,
  },
  {
    name: 'move',
    complexity: 'O(N) to rewrite all N elements',
    summary: 'Atomically move a key to another database',
    run: move,
  },
];
