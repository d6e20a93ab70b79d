/** Rows of commands that are functions of one key: see `../collections/key-function.ts`. */

import type { DataType } from '../../cluster/collections/data-type.js';
import { ElementLog, NO_DOTS } from '../../cluster/collections/element-log.js';
import { workNow } from '../../cluster/collections/key-command.js';
import { keyHeld } from '../../cluster/collections/key-held.js';
import { OneRow } from '../../cluster/collections/one-row.js';
import type { CommandDone, Keys, LongRead } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import { binaryText, bytesOfText } from '../../cluster/short-bytes.js';
import { WRONG_TYPE } from '../../cluster/updates/held.js';
import type { ObjectBytes } from '../../cluster/version/codec.js';
import type { CollectionType } from '../../cluster/version/collection.js';
import { LARGE } from '../../cluster/version/kinds.js';
import type { ArgumentRow } from '../catalogue/described-command.js';
import { redisCommand } from '../catalogue/redis-commands.js';
import type { NamedFunction } from '../collections/key-function.js';
import { encodeRequest, KeyRequest, namedFunction } from '../collections/key-function.js';
import type { KeyFunction } from '../collections/key-type.js';
import type { ReplySlot } from '../net/reply-line.js';
import type { RespVersion } from '../resp/reply-buffer.js';
import type { Server } from '../server.js';
import { refusesKey, refusesValues } from './arguments/key-argument.js';
import { type Call, type CommandRow, type Handler, refuse } from './command.js';
import { refusesFailure } from './errors.js';
import { getStep, type Steps } from './steps.js';

const ERROR = 45; // -
const NO_REPLY = Buffer.alloc(0);
const READ: LongRead = { isNext: false, isShared: true };

/** A row without its handler. */
interface KeyRow<T> extends Omit<CommandRow, 'run'> {
  /** The error for arguments that are wrong whatever the key holds. Redis looks at them before the key. */
  readonly check?: (args: readonly Buffer[]) => string | undefined;
  readonly run: KeyFunction<T>['run'];
  readonly scanIn?: KeyFunction['scanIn'];
}

/** A command whose first argument is the key. Whether it writes follows from its flags. */
export function onKey<T>(type: DataType<T>, { run, check, scanIn, ...row }: KeyRow<T>): CommandRow {
  const known = redisCommand(row.name);
  const flags = row.flags ?? known?.flags ?? [];
  const onKey = namedFunction(row.name, { type, run, scanIn });
  const isRandom = known?.tips?.includes('nondeterministic_output') === true;
  const handler = flags.includes('write') ? change(onKey) : look(onKey, !isRandom);
  const takesMany = known?.arguments?.some(isOrHasMultiple) === true;
  return {
    ...(takesMany && { takesMany }),
    ...row,
    onKey,
    run: check === undefined ? handler : checked(check, handler),
  };
}

/** `FIELDS numfields field [field …]` is one argument with others inside. */
function isOrHasMultiple({ flags, arguments: inner = [] }: ArgumentRow): boolean {
  return flags?.includes('multiple') === true || inner.some(isOrHasMultiple);
}

function checked(check: (args: Call['args']) => string | undefined, handler: Handler): Handler {
  return (call) => {
    const error = check(call.args);
    if (error === undefined) handler(call);
    else refuse(call.server, call.slot, error, 'latin1');
  };
}

/** Runs the function as a job at the key's leader. */
function change(called: NamedFunction): Handler {
  return (call) => {
    const { server, slot, connection, args } = call;
    if (refusesKey(call, args[1]) || refusesValues(call, 2, 1)) return;
    runAtLeader(
      server,
      slot,
      connection.session,
      connection.addressOf(args[1]),
      new KeyRequest(called, args, slot.out.resp),
    );
  };
}

/** `read`: as for `Keys.command`. */
function runAtLeader(
  server: Server,
  slot: ReplySlot,
  keys: Keys,
  address: Address,
  request: KeyRequest,
  read?: LongRead,
): void {
  keys.command(address, request, (failure, answer) => reply(server, slot, failure, answer), read);
}

function reply(server: Server, slot: ReplySlot, failure: Failure | undefined, answer: Buffer | undefined): void {
  if (refusesFailure(server, slot, failure) || answer === undefined) return;
  if (answer[0] === ERROR) {
    refuse(server, slot, answer.toString('latin1', 1, answer.length - 2), 'latin1');
    return;
  }
  slot.out.raw(answer);
  slot.complete();
}

/** A read of a one-row key needs no leader: it runs here, on the result of a quorum get. `isShared`: as for `LongRead`. */
function look(called: NamedFunction, isShared: boolean): Handler {
  return (call) => {
    const { server, slot, connection, args } = call;
    if (refusesKey(call, args[1])) return;
    const address = connection.addressOf(args[1]);
    const { session } = connection;
    const request = new KeyRequest(called, args, slot.out.resp);
    if (session.isOpen(address)) {
      server.statistics.countLookup(true);
      runAtLeader(server, slot, session, address, request, { isNext: false, isShared });
      return;
    }
    session.get(address, undefined, (_state, failure, object) => {
      if (refusesFailure(server, slot, failure)) return;
      const held = keyHeld(server.node, address, object ?? null, server.clock.nowMs());
      server.statistics.countLookup(held.newest !== undefined);
      if (held.newest?.kind === LARGE)
        return runAtLeader(server, slot, session, address, request, { isNext: true, isShared });
      const context = { ...NO_DOTS, nowMs: held.nowMs, place: 0, isManyRows: false };
      const answer = request.run(OneRow.open(called.type, held, NO_DOTS), context);
      reply(server, slot, undefined, Buffer.isBuffer(answer) ? answer : workNow(answer));
    });
  };
}

/** The text of an error, as a step of a command on several keys gives it. */
export interface ErrorText {
  readonly error: string;
}

/** An object that was read, for commands on several keys that only read. Undefined: it is of another type. */
export function opened<T>(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  type: Pick<DataType<T>, 'open'>,
): T | undefined {
  return type.open(keyHeld(server.node, address, object ?? null, server.clock.nowMs()), new ElementLog(NO_DOTS));
}

/** How commands on several keys see what a key holds. */
export interface Readable<T> extends Pick<DataType<T>, 'open'> {
  /** Of a collection that is open already. Undefined: it is of another type. */
  see(collection: unknown, type: CollectionType): T | undefined;
}

export function readable<T>({ name, open }: DataType<T>): Readable<T> {
  return { open, see: (collection, type) => (type === name ? (collection as T) : undefined) };
}

/**
 * What a key holds, for a command on several keys. An error if it is of another type. A large collection that a transaction has is neither copied
 * nor read anew: whoever gets it may only look at it, and before the transaction writes there. `names`: as for `Keys.openKey`.
 */
export function* openStep<T>(
  server: Server,
  keys: Keys,
  address: Address,
  type: Readable<T>,
  names?: readonly string[],
): Steps<T | Failure | ErrorText> {
  const live = keys.openKey(address, names)?.live;
  if (live?.type.name !== undefined) return type.see(live.value, live.type.name) ?? { error: WRONG_TYPE };
  const { failure, object } = yield* getStep(keys, address);
  if (failure !== undefined) return failure;
  return opened(server, address, object, type) ?? { error: WRONG_TYPE };
}

/** For `Keys.command`: how the command that is answered here reads. Undefined: it may write. */
export function readingFor({ command }: ReplySlot): LongRead | undefined {
  return command?.row.flags.includes('readonly') === true ? READ : undefined;
}

/**
 * Runs the function of a command, such as `['sadd', key, member]`, as a step of a command on several keys. `read`: as for `Keys.command`.
 */
export function* functionStep(
  keys: Keys,
  address: Address,
  words: Words,
  resp: RespVersion = 2,
  read?: LongRead,
): Steps<Answered> {
  return (yield (answered) => runFunction(keys, address, words, resp, read, answered)) as Answered;
}

/** A key, and the function that runs on it. */
export type FunctionOfKey = readonly [Address, Words];

/** As `functionStep`, of several keys at once. Gives the answers in their order. */
export function* functionSteps(
  keys: Keys,
  functions: readonly FunctionOfKey[],
  resp: RespVersion,
  read: LongRead | undefined,
): Steps<readonly Answered[]> {
  const answers: Answered[] = [];
  let left = functions.length;
  if (left === 0) return answers;
  yield (answered) => {
    for (const [index, [address, words]] of functions.entries()) {
      runFunction(keys, address, words, resp, read, (answer) => {
        answers[index] = answer;
        if (--left === 0) answered(undefined);
      });
    }
  };
  return answers;
}

type Words = readonly (Buffer | string)[];
type Answered = Buffer | Failure | ErrorText;

/** As `functionStep`, with a callback. */
export function runFunction(
  keys: Keys,
  address: Address,
  words: Words,
  resp: RespVersion,
  read: LongRead | undefined,
  answered: (answer: Answered) => void,
): void {
  const args = words.map((word) => (typeof word === 'string' ? bytesOfText(word) : word));
  const done: CommandDone = (failure, reply = NO_REPLY) => {
    if (failure !== undefined) answered(failure);
    else if (reply[0] === ERROR) answered({ error: reply.toString('latin1', 1, reply.length - 2) });
    else answered(Buffer.from(reply));
  };
  keys.command(address, encodeRequest(args, resp), done, read);
}

/** The number that a command such as `llen` answers. So nobody has to see a whole collection. */
export function* countStep(keys: Keys, address: Address, words: readonly (Buffer | string)[]): Steps<Counted> {
  const answer = yield* functionStep(keys, address, words);
  return Buffer.isBuffer(answer) ? { count: Number(binaryText(answer, 1, answer.length - 2)) } : answer;
}

type Counted = { readonly count: number } | Failure | ErrorText;
