/** Rows of commands that are functions of one key: see `../collections/key-function.ts`. */

import type { CommandDone } from '../../cluster/coordinator/changes/command.js';
import { WRONG_TYPE } from '../../cluster/coordinator/changes/held.js';
import type { Keys, LongRead } from '../../cluster/coordinator/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { KeyHeld } from '../../cluster/ports/commands.js';
import type { Address } from '../../cluster/ring/address.js';
import { binaryText, bytesOfText } from '../../cluster/short-bytes.js';
import { type ObjectBytes, siblingsIn } from '../../cluster/version/codec.js';
import type { CollectionType } from '../../cluster/version/collection.js';
import { foldSiblings } from '../../cluster/version/folded.js';
import { LARGE } from '../../cluster/version/kinds.js';
import { isLive } from '../../cluster/version/object.js';
import type { ArgumentRow } from '../catalogue/described-command.js';
import { redisCommand } from '../catalogue/redis-commands.js';
import { KeyRequest } from '../collections/key-function.js';
import { type KeyFunction, type KeyType, Writing } from '../collections/key-type.js';
import { OnceOpen } from '../collections/once-open.js';
import type { ReplySlot } from '../net/reply-line.js';
import type { RespVersion } from '../resp/reply-buffer.js';
import type { Server } from '../server.js';
import { refusesKey, refusesValues } from './arguments/key-argument.js';
import { type Call, type CommandRow, type Handler, refuse } from './command.js';
import { refusesFailure } from './errors.js';
import { keepsSiblings } from './shown-sibling.js';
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
export function onKey<T>(type: KeyType<T>, { run, check, scanIn, ...row }: KeyRow<T>): CommandRow {
  const known = redisCommand(row.name);
  const flags = row.flags ?? known?.flags ?? [];
  const onKey: KeyFunction<T> = { type, run, scanIn };
  const isRandom = known?.tips?.includes('nondeterministic_output') === true;
  const handler = flags.includes('write') ? change : look(onKey, !isRandom);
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

/** Runs the function at the node that coordinates the key. */
const change: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[1]) || refusesValues(call, 2, 1)) return;
  runAtCoordinator(server, slot, connection.session, connection.addressOf(args[1]), args);
};

/** `read`: as for `Keys.command`. */
function runAtCoordinator(
  server: Server,
  slot: ReplySlot,
  keys: Keys,
  address: Address,
  args: Call['args'],
  read?: LongRead,
): void {
  const done: CommandDone = (failure, answer) => {
    if (refusesFailure(server, slot, failure) || answer === undefined) return;
    if (answer[0] === ERROR) return refuse(server, slot, answer.toString('latin1', 1, answer.length - 2), 'latin1');
    slot.out.raw(answer);
    slot.complete();
  };
  keys.command(address, new KeyRequest(args, slot.out.resp), done, read);
}

/** `isShared`: as for `LongRead`. */
function look(run: KeyFunction, isShared: boolean): Handler {
  return (call) => {
    const { server, slot, connection, args } = call;
    if (refusesKey(call, args[1])) return;
    const address = connection.addressOf(args[1]);
    const { session } = connection;
    // Its elements are open there.
    if (session.isOpen(address)) {
      server.statistics.countLookup(true);
      runAtCoordinator(server, slot, session, address, args, { isNext: false, isShared });
      return;
    }
    session.get(address, undefined, (_state, failure, object) => {
      if (refusesFailure(server, slot, failure)) return;
      const held = heldIn(server, address, object);
      server.statistics.countLookup(held.newest !== undefined);
      if (held.newest?.kind === LARGE)
        runAtCoordinator(server, slot, session, address, args, { isNext: true, isShared });
      else answerFrom(server, slot, held, args, run);
    });
  };
}

function answerFrom(server: Server, slot: ReplySlot, held: KeyHeld, args: Call['args'], run: KeyFunction): void {
  const error = new OnceOpen(held).run(run, args, slot.out);
  if (error !== undefined) refuse(server, slot, error, 'latin1');
  else slot.complete();
}

/** What a function of a key finds in an object that was read. It can't write. */
function heldIn(server: Server, address: Address, object: ObjectBytes | undefined): KeyHeld {
  const nowMs = server.clock.nowMs();
  const values = object === undefined ? [] : foldSiblings(siblingsIn(object), nowMs);
  const shown = keepsSiblings(server, address) ? values : values.slice(0, 1);
  const newest = shown.find((value) => isLive(value, nowMs));
  return {
    newest,
    beside: values.filter((value) => value !== newest && isLive(value, nowMs)),
    seen: new Map(),
    flushedUpTo: server.node.databases.flushedUpTo(address.db),
    nowMs,
    dot: readsOnly,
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
  type: Pick<KeyType<T>, 'open'>,
): T | undefined {
  const held = heldIn(server, address, object);
  return type.open(held, new Writing(held.dot));
}

/** How commands on several keys see what a key holds. */
export interface Readable<T> extends Pick<KeyType<T>, 'open'> {
  /** Of a collection that is open already. Undefined: it is of another type. */
  see(collection: unknown, type: CollectionType): T | undefined;
}

export function readable<T>({ name, open }: KeyType<T>): Readable<T> {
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
  const open = keys.openKey(address, false, names);
  if (open?.type !== undefined && !open.isMissing) {
    return type.see(open.collection, open.type) ?? { error: WRONG_TYPE };
  }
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
  keys.command(address, new KeyRequest(args, resp), done, read);
}

/** The number that a command such as `llen` answers. So nobody has to see a whole collection. */
export function* countStep(keys: Keys, address: Address, words: readonly (Buffer | string)[]): Steps<Counted> {
  const answer = yield* functionStep(keys, address, words);
  return Buffer.isBuffer(answer) ? { count: Number(binaryText(answer, 1, answer.length - 2)) } : answer;
}

type Counted = { readonly count: number } | Failure | ErrorText;

function readsOnly(): never {
  throw new Error('a command that only reads has written');
}
