/**
 * HOT PATH (`GET`, `SET`). `GET`, `SET`, `MGET`, `MSET` and `STRLEN`, including Dynamo's get and put with context
 * tokens.
 */

import type { ClientPut } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import { GROUP_BYTES_MAX, GROUP_ROWS_MAX } from '../../../cluster/quorum/limits.js';
import { COMPARISONS } from '../../../cluster/updates/comparison.js';
import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import type { ObjectBytes, Written } from '../../../cluster/versioning/codec.js';
import { visibleValueBytes, visibleValueStart } from '../../../cluster/versioning/encoded.js';
import { foldedObject, visibleSibling } from '../../../cluster/versioning/folded.js';
import type { KeyFlag } from '../../protocol/catalog/described-command.js';
import { checkKeys, checkValue, checkValues, keyAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { fail, wrongArity } from '../command-error.js';
import { replyIfFailed } from '../errors.js';
import { Gather } from '../gather.js';
import { OK } from '../reply.js';
import { readKey, readPartOfString } from '../single-key.js';
import { isCollection, keepsSiblings, readable, visibleString } from '../visible-sibling.js';
import { contextReply } from './context-reply.js';
import { trySetAtomically } from './msetnx-msetex.js';
import { contextOfPlainPut, contextOfToken, putPlain, setWithOptions } from './put-string.js';
import { parseSetArguments } from './set-arguments.js';

function isValidGet(args: readonly Buffer[]): boolean {
  if (args.length === 2) return true;
  return (
    (args.length === 3 || (args.length === 4 && keyword(args[3]) === 'WITHMETA')) && keyword(args[2]) === 'CONTEXT'
  );
}

const get: Handler = (call) => {
  const { server, job, args } = call;
  const address = keyAt(call, 1);
  if (!isValidGet(args)) fail(wrongArity('get'));
  if (args.length > 2 || keepsSiblings(server, address)) getWithContext(call);
  else job.keys.get(address, call, replyNewest);
};

function replyNewest({ server, job, slot }: Call, failure: Failure | undefined, held: ObjectBytes | undefined): void {
  if (replyIfFailed(server, slot, failure)) return;
  const nowMs = job.nowMs();
  const object = readable(held, nowMs);
  const at = object === undefined ? -1 : visibleSibling(object, nowMs, true);
  server.statistics.countLookup(at >= 0);
  if (object === undefined || at < 0) {
    slot.out.nullBulk();
  } else if (isCollection(object, at)) {
    refuse(server, slot, WRONG_TYPE);
    return;
  } else {
    const start = visibleValueStart(object, at);
    slot.out.bulkSlice(object, start, start + visibleValueBytes(object, at));
  }
  slot.complete();
}

function getWithContext(call: Call): void {
  const { statistics, node } = call.server;
  const hasMeta = call.args.length === 4;
  readKey(call, (object, address) => {
    const nowMs = call.job.nowMs();
    statistics.countLookup(object !== undefined && visibleSibling(foldedObject(object, nowMs), nowMs, false) >= 0);
    const meta = hasMeta ? { isStrict: node.strict.covers(address) } : undefined;
    return contextReply(node.tokens, address, object, nowMs, meta);
  });
}

const set: Handler = (call) => {
  const { server, job, args } = call;
  const address = keyAt(call, 1);
  const value = args[2];
  checkValue(call, value);
  if (args.length === 3) return putPlain(call, address, { tombstone: false, expiryMs: 0, ttlMs: undefined, value });
  const options = parseSetArguments(args, job.nowMs());
  setWithOptions(call, address, value, options, options.token && contextOfToken(server, address, options.token));
};

const mget: Handler = (call) => {
  const { server, connection, job, args } = call;
  checkKeys(call, 1);
  // Stop retaining values once the reply exceeds the output limit: a small request can name the same large value many
  // times.
  const max = server.config.clientOutputBufferLimit.normal;
  let bytes = 0;
  const gather = new Gather<Buffer>(call, args.length - 1, (values) =>
    bytes <= max ? values : fail(`ERR the reply would be over ${max} bytes long (client-output-buffer-limit)`),
  );
  const { db, keys } = job;
  const readBatch = (from: number, end: number): void => {
    const addresses = args.slice(from + 1, end + 1).map((key) => keys.addressOf(db, key));
    keys.getMany(addresses, (index, failure, object) => {
      const shown = visibleString(server, addresses[index], object, job.nowMs());
      server.statistics.countLookup(shown !== undefined);
      // As in Redis, keys of other types count as missing.
      const value = typeof shown === 'string' ? undefined : shown;
      connection.recordValueSize(value?.length ?? 0);
      bytes += value?.length ?? 0;
      // Copy the value: the buffer is valid only in this tick, and other keys may arrive later.
      gather.arrived(from + index, failure, value && bytes <= max ? Buffer.from(value) : undefined);
    });
  };
  gather.sendRanges(readBatch, connection.valueBytesExpected);
};

const mset: Handler = (call) => {
  const { server, job, args } = call;
  if (args.length % 2 === 0) fail(wrongArity('mset'));
  checkKeys(call, 1, 2);
  checkValues(call, 2, 2);
  const { db, keys } = job;
  const count = (args.length - 1) / 2;
  let bytes = 0;
  for (let at = 1; at < args.length; at++) bytes += args[at].length;
  // Within these limits all keys are written as one batch.
  const rowsPerBatch = Math.max(1, Math.min(GROUP_ROWS_MAX, Math.floor((GROUP_BYTES_MAX / bytes) * count)));
  const parts = Math.ceil(count / rowsPerBatch);
  if (parts > 1 && !job.holdsLocks && trySetAtomically(call)) return;
  const gather = new Gather<undefined>(call, parts, () => OK);
  const put = (part: number): void => {
    const rows: ClientPut[] = [];
    for (let at = 1 + part * rowsPerBatch * 2; at < args.length && rows.length < rowsPerBatch; at += 2) {
      const address = keys.addressOf(db, args[at]);
      const written: Written = { tombstone: false, expiryMs: 0, value: args[at + 1] };
      rows.push({ address, context: contextOfPlainPut(server, address), written });
    }
    keys.putMany(rows, (failure) => gather.arrived(part, failure, undefined));
  };
  gather.send(put, bytes / parts, rowsPerBatch);
};

const strlen: Handler = (call) => readPartOfString(call, (value) => value?.length ?? 0);

/** `SET` needs read access to the key only with `GET` or a comparison option such as `IFEQ`. */
function setKeyFlags(args: readonly Buffer[]): readonly KeyFlag[] {
  const options = args.slice(3).map(keyword);
  if (options.includes('GET')) return ['RW', 'access', 'update'];
  return COMPARISONS.some((word) => options.includes(word)) ? ['RW', 'update'] : ['OW', 'update'];
}

export const stringCommands: readonly CommandRow[] = [
  {
    name: 'get',
    arity: -2,
    hasValidForm: isValidGet,
    summary: 'Get the value of a key; with CONTEXT, get all siblings and a context token',
    extraArguments: [
      { name: 'context', type: 'pure-token', token: 'CONTEXT', flags: ['optional'] },
      { name: 'withmeta', type: 'pure-token', token: 'WITHMETA', flags: ['optional'] },
    ],
    run: get,
  },
  {
    name: 'set',
    keys: {
      first: 1,
      last: 1,
      step: 1,
      flags: ['RW', 'access', 'update', 'variable_flags'],
      flagsFor: setKeyFlags,
      notes: 'RW and ACCESS due to the optional `GET` argument',
    },
    summary: 'Set the string value of a key; with CONTEXT, replace the versions that the token covers',
    extraArguments: [{ name: 'token', type: 'string', token: 'CONTEXT', flags: ['optional'] }],
    run: set,
  },
  {
    name: 'mget',
    complexity: 'O(K) for K keys',
    summary: 'Get the values of all the given keys',
    run: mget,
  },
  {
    name: 'mset',
    complexity: 'O(K) for K keys',
    summary: 'Atomically set multiple keys to multiple values',
    run: mset,
  },
  { name: 'strlen', summary: 'Get the length of the value stored in a key', run: strlen },
];
