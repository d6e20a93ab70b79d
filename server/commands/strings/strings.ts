/** HOT PATH (`GET`, `SET`). Strings, and Dynamo's get and put with their context tokens. */

import type { ClientPut } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import { GROUP_BYTES_MAX, GROUP_ROWS_MAX } from '../../../cluster/quorum/limits.js';
import type { Address } from '../../../cluster/ring/address.js';
import { COMPARISONS } from '../../../cluster/updates/comparison.js';
import { WRONG_TYPE } from '../../../cluster/updates/held.js';
import type { ObjectBytes } from '../../../cluster/version/codec.js';
import {
  newestLiveSibling,
  shownSibling,
  shownValueBytes,
  shownValueStart,
  type Written,
} from '../../../cluster/version/encoded.js';
import type { VersionVector } from '../../../cluster/version/object.js';
import type { KeyFlag } from '../../catalogue/described-command.js';
import type { ReplySlot } from '../../net/reply-line.js';
import type { Server } from '../../server.js';
import { refusesKey, refusesKeys, refusesValue, refusesValues } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { type CommandRow, type Handler, refuse } from '../command.js';
import { refusesFailure } from '../errors.js';
import { Gather } from '../gather.js';
import { isCollection, keepsSiblings, readable, shownString } from '../shown-sibling.js';
import { writeContextReply } from './context-reply.js';
import { BAD_CONTEXT, contextOfPlainPut, putPlain, setWithOptions, writeBulkOrNull } from './put-string.js';
import { readString } from './read-string.js';
import { parseSetArguments } from './set-arguments.js';

/** What the reply to one call on one key needs. */
interface Pending {
  readonly server: Server;
  readonly slot: ReplySlot;
  readonly address: Address;
}

const get: Handler = (call) => {
  const { server, slot, connection, args } = call;
  const argument = args[1];
  if (refusesKey(call, argument)) return;
  const address = connection.addressOf(argument);
  if (args.length > 2 && !(args.length === 3 && isWord(args[2], 'CONTEXT'))) {
    refuse(server, slot, "ERR wrong number of arguments for 'get' command");
    return;
  }
  const shape = args.length === 3 || keepsSiblings(server, address) ? answerContext : answerNewest;
  connection.session.get(address, { server, slot, address }, shape);
};

function answerNewest({ server, slot }: Pending, failure: Failure | undefined, held: ObjectBytes | undefined): void {
  if (refusesFailure(server, slot, failure)) return;
  const object = readable(server, held);
  const at = object === undefined ? -1 : shownSibling(object, server.clock.nowMs(), true);
  server.statistics.countLookup(at >= 0);
  if (object === undefined || at < 0) {
    slot.out.nullBulk();
  } else if (isCollection(object, at)) {
    refuse(server, slot, WRONG_TYPE);
    return;
  } else {
    const start = shownValueStart(object, at);
    slot.out.bulkSlice(object, start, start + shownValueBytes(object, at));
  }
  slot.complete();
}

function answerContext(pending: Pending, failure: Failure | undefined, object: ObjectBytes | undefined): void {
  const { server, slot, address } = pending;
  if (refusesFailure(server, slot, failure)) return;
  const nowMs = server.clock.nowMs();
  server.statistics.countLookup(object !== undefined && newestLiveSibling(object, nowMs) >= 0);
  const error = writeContextReply(slot.out, server.node.tokens, address, object, nowMs);
  if (error === undefined) slot.complete();
  else refuse(server, slot, error);
}

const set: Handler = (call) => {
  const { server, slot, connection, args } = call;
  const argument = args[1];
  const value = args[2];
  if (refusesKey(call, argument) || refusesValue(call, value)) return;
  const address = connection.addressOf(argument);
  if (args.length === 3) {
    const written: Written = { tombstone: false, expiryMs: 0, value };
    putPlain(call, address, written);
    return;
  }
  const options = parseSetArguments(args, server.clock.nowMs());
  if (typeof options === 'string') {
    refuse(server, slot, options);
    return;
  }
  let context: VersionVector | undefined;
  if (options.token !== undefined) {
    context = server.node.tokens.open(address, options.token);
    if (context === undefined) {
      refuse(server, slot, BAD_CONTEXT);
      return;
    }
  }
  setWithOptions(call, address, value, options, context);
};

const mget: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKeys(call, 1)) return;
  // Values are kept only as long as the reply can be sent: a short request may ask for the same long value many times.
  const max = server.config.clientOutputBufferLimit.normal;
  let bytes = 0;
  const refusal = (): string | undefined => {
    return bytes <= max ? undefined : `ERR the reply would be over ${max} bytes long (client-output-buffer-limit)`;
  };
  const answer = (values: readonly (Buffer | undefined)[]): void => {
    slot.out.array(count);
    for (const value of values) writeBulkOrNull(slot, value);
  };
  const count = args.length - 1;
  const gather = new Gather<Buffer>(call, count, answer, refusal);
  const { db, session } = connection;
  const ask = (from: number, end: number): void => {
    const addresses = args.slice(from + 1, end + 1).map((key) => session.addressOf(db, key));
    session.getTogether(addresses, (index, failure, object) => {
      const shown = shownString(server, addresses[index], object);
      server.statistics.countLookup(shown !== undefined);
      // As in Redis, what is no string counts as missing here.
      const value = typeof shown === 'string' ? undefined : shown;
      connection.noteValue(value?.length ?? 0);
      if (value === undefined) {
        gather.arrived(from + index, failure, undefined);
        return;
      }
      bytes += value.length;
      // A copy: the object may only be used in this turn, and other keys may arrive later.
      gather.arrived(from + index, failure, bytes <= max ? Buffer.from(value) : undefined);
    });
  };
  gather.askTogether(ask, connection.valueBytesExpected);
};

const mset: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (args.length % 2 === 0) {
    refuse(server, slot, "ERR wrong number of arguments for 'mset' command");
    return;
  }
  if (refusesKeys(call, 1, 2) || refusesValues(call, 2, 2)) return;
  const { db, session } = connection;
  const count = (args.length - 1) / 2;
  let bytes = 0;
  for (let at = 1; at < args.length; at++) bytes += args[at].length;
  // Up to these limits all keys are written in one step.
  const rowsEach = Math.max(1, Math.min(GROUP_ROWS_MAX, Math.floor((GROUP_BYTES_MAX / bytes) * count)));
  const parts = Math.ceil(count / rowsEach);
  const gather = new Gather<undefined>(call, parts, () => slot.out.ok());
  const put = (part: number): void => {
    const rows: ClientPut[] = [];
    for (let at = 1 + part * rowsEach * 2; at < args.length && rows.length < rowsEach; at += 2) {
      const address = session.addressOf(db, args[at]);
      const written: Written = { tombstone: false, expiryMs: 0, value: args[at + 1] };
      rows.push({ address, context: contextOfPlainPut(server, address), written });
    }
    session.putTogether(rows, (failure) => gather.arrived(part, failure, undefined));
  };
  gather.ask(put, bytes / parts, rowsEach);
};

const strlen: Handler = (call) => {
  const { slot } = call;
  readString(call, (value) => {
    slot.out.integer(value?.length ?? 0);
    return undefined;
  });
};

function isWord(argument: Buffer | undefined, word: string): boolean {
  return argument?.toString('latin1').toUpperCase() === word;
}

/** `SET` reads the key only with the option `GET`, and for a comparison. */
function setKeyFlags(args: readonly Buffer[]): readonly KeyFlag[] {
  const options = args.slice(3).map(keyword);
  if (options.includes('GET')) return ['RW', 'access', 'update'];
  return COMPARISONS.some((word) => options.includes(word)) ? ['RW', 'update'] : ['OW', 'update'];
}

/** String commands. */
export const stringCommands: readonly CommandRow[] = [
  {
    name: 'get',
    arity: -2,
    summary: 'Get the value of a key; with CONTEXT all its siblings and a token to replace them',
    ownArguments: [{ name: 'context', type: 'pure-token', token: 'CONTEXT', flags: ['optional'] }],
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
    summary: 'Set the string value of a key; with CONTEXT it replaces what the token has seen and returns a new token',
    ownArguments: [{ name: 'token', type: 'string', token: 'CONTEXT', flags: ['optional'] }],
    run: set,
  },
  {
    name: 'mget',
    complexity: 'O(N) where N is the number of keys to retrieve.',
    summary: 'Get the values of all the given keys',
    run: mget,
  },
  {
    name: 'mset',
    complexity: 'O(N) where N is the number of keys to set.',
    summary: 'Set multiple keys to multiple values, in one step where they have the same replicas',
    run: mset,
  },
  { name: 'strlen', summary: 'Get the length of the value stored in a key', run: strlen },
];
