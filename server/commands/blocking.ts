/** Commands that wait until there is something in their keys, such as `BLPOP`. */

import { hasSameBytes, partOf } from '../../cluster/bytes/short-bytes.js';
import type { Keys } from '../../cluster/executor/keys.js';
import type { Timer } from '../../cluster/ports/timers.js';
import { mayHaveWritten } from '../../cluster/quorum/outcome.js';
import type { Address } from '../../cluster/ring/address.js';
import { SET_KEYS_MIN } from '../../cluster/services/blocking/limits.js';
import type { Outcome } from '../../cluster/services/blocking/line.js';
import type { CollectionType } from '../../cluster/versioning/collection.js';
import type { Block } from '../net/connection/client-state.js';
import type { ClientConnection } from '../net/connection/connection.js';
import { parseDouble } from './arguments/double.js';
import { type Attempt, type Attempted, attemptInTurn, attemptOnce, replyOf } from './attempt.js';
import { type Call, finish } from './command.js';
import { CommandError, fail, UNBLOCKED } from './command-error.js';
import { NULL_ARRAY, type Reply } from './reply.js';
import type { Server } from './server.js';
import { isShown } from './shown-sibling.js';

const INT64_MAX = 2 ** 63;
/** The longest delay of a timer. A longer wait takes several. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/** Of more keys, it is read first which of them have something, and only such a key is taken. Most of those who wait for many find nothing. */
const TAKEN_UNREAD_MAX = 8;

/** Workers repeat their command. Copying hundreds of keys each time would burden the garbage collector. */
const lastArguments = new WeakMap<ClientConnection, Buffer[]>();

interface Waited {
  /** Of the keys. */
  readonly type: CollectionType;
  /** Of consumers of streams, as a binary string. */
  readonly group?: string | undefined;
  /** Whether an attempt on one key is a single command, which the key's leader can run. */
  readonly isOneCommand?: boolean;
  /** 0: for ever. */
  readonly timeoutMs: number;
  /** Made anew for each attempt, as databases can be swapped meanwhile. `only`: those of its keys that may have something, as
   * binary strings; undefined: any. */
  readonly attempt: (only?: ReadonlySet<string>) => Attempt;
  /** The reply if there is no data in a transaction or a script, where commands do not block. */
  readonly emptyReply: Reply;
}

/** A timeout in seconds as ms. */
export function timeoutOf(argument: Buffer): number {
  const seconds = parseDouble(argument);
  if (seconds === undefined) fail('ERR timeout is not a float or out of range');
  const ms = Math.ceil(seconds * 1000);
  // Redis has no larger numbers, and takes these for negative ones.
  return ms < 0 || ms >= INT64_MAX ? fail('ERR timeout is negative') : ms;
}

/**
 * The call, for as long as its command may wait. Arguments share their memory with those of other clients, so these are
 * copies.
 */
export function keptCall({ server, connection, slot, args }: Call): Call {
  const last = lastArguments.get(connection);
  const isRepeated = last?.length === args.length && last.every((arg, at) => hasSameBytes(arg, args[at]));
  const own = isRepeated ? last : copiesOf(args);
  if (args.length > SET_KEYS_MIN) lastArguments.set(connection, own);
  slot.args = own;
  return { server, connection, slot, args: own };
}

function copiesOf(args: readonly Buffer[]): Buffer[] {
  const memory = Buffer.allocUnsafeSlow(args.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  return args.map((arg) => {
    memory.set(arg, end);
    end += arg.length;
    return partOf(memory, end - arg.length, end);
  });
}

/** Takes what is there, or waits. The client's later requests wait behind it. */
export function attemptOrWait(call: Call, waited: Waited): void {
  const { connection } = call;
  if (!connection.asksCluster || connection.executing > 0) {
    attemptOnce(call, waited.attempt(), waited.emptyReply);
    return;
  }
  connection.requests.suspend();
  void new BlockingCommand(call, waited).run();
}

class BlockingCommand {
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #keys: Keys;
  readonly #call: Call;
  readonly #waited: Waited;
  /** When it came. */
  readonly #id: number;
  readonly #block: Block = { end: undefined, mayEnd: true, abandon: () => this.#end(), ended: () => this.#end() };
  #timer: Timer | undefined;
  /** Until there may be something that nobody has to write. */
  #again: Timer | undefined;
  #isTrying = false;
  /** Whether it gives up, now or after the attempt that is under way. */
  #givesUp = false;

  constructor(call: Call, waited: Waited) {
    const { server, connection } = call;
    this.#id = server.node.hybridClock.next();
    this.#server = server;
    this.#connection = connection;
    this.#keys = connection.session;
    this.#call = call;
    this.#waited = waited;
  }

  async run(): Promise<void> {
    const { type, group, timeoutMs, attempt } = this.#waited;
    const connection = this.#connection;
    const endUs = this.#server.clock.monotonicUs() + timeoutMs * 1000;
    for (const only of await this.#toTry()) if ((await this.#attempt(false, only)) !== 'nothing') return;
    if (timeoutMs > 0) this.#endAt(endUs);
    // From now on it is seen that the client leaves.
    connection.block = this.#block;
    connection.requests.listen();
    if (this.#givesUp) return;
    if (connection.isClosed) return this.#end();
    await this.#server.node.waiting.begin({
      id: this.#id,
      type,
      group,
      addresses: () => attempt().addresses,
      attempt: (keys) => this.#attempt(true, keys),
    });
    if (!this.#givesUp && connection.isClosed) this.#end();
  }

  /** The keys that may have something, one after the other. `undefined`: all in one attempt. */
  #toTry(): Promise<readonly (ReadonlySet<string> | undefined)[]> {
    const { type, attempt } = this.#waited;
    const { addresses } = attempt();
    let left = addresses.length;
    // That a stream is there says nothing about new entries.
    if (type === 'stream' || left === 1) return Promise.resolve([undefined]);
    if (left <= TAKEN_UNREAD_MAX && !this.#popsAtLeader(addresses)) return Promise.resolve([undefined]);
    const mayHold: boolean[] = [];
    return new Promise((resolve) => {
      this.#keys.getTogether(addresses, (index, failure, object) => {
        mayHold[index] = failure !== undefined || isShown(this.#server, addresses[index], object);
        if (--left > 0) return;
        resolve(addresses.filter((_address, at) => mayHold[at]).map(({ key }) => new Set([key])));
      });
    });
  }

  /** At the leader, pops share batches with pushes. A transaction would keep the keys locked for several round trips. */
  #popsAtLeader(addresses: readonly Address[]): boolean {
    return this.#waited.isOneCommand === true && addresses.every((address) => this.#server.node.hasReceipts(address));
  }

  async #attempt(isWaiting: boolean, only?: ReadonlySet<string>): Promise<Outcome> {
    const { pause, clock } = this.#server;
    const connection = this.#connection;
    // It writes, and so it waits as other writes do.
    if (this.#givesUp || (isWaiting && pause.concerns(connection, true))) return 'gone';
    const beganUs = clock.monotonicUs();
    const attempt = this.#waited.attempt(only);
    // A waiting client may disconnect, and only a transaction can then be rolled back.
    const isApart = !isWaiting && attempt.addresses.length === 1 && this.#popsAtLeader(attempt.addresses);
    this.#isTrying = true;
    const result = await new Promise<Attempted>((resolve) => {
      const isWanted = (): boolean => !connection.hasGone;
      attemptInTurn(this.#keys, isApart ? { ...attempt, isApart } : attempt, { isWaiting, isWanted }, resolve);
    });
    this.#isTrying = false;
    // Others of its keys may have something all the same.
    const isAboutSome = isWaiting && only !== undefined && !this.#givesUp;
    if (isAboutSome && result instanceof CommandError && result.failure === undefined) return this.#attempt(true);
    const onlyReads = this.#waited.type === 'stream' && this.#waited.group === undefined;
    if (result === undefined || hasTakenNothing(result, isWaiting, onlyReads)) {
      if (connection.hasGone) this.#givesUp = true;
      if (this.#givesUp) this.#giveUp();
      else this.#tryAgainAfter(attempt.againMs?.() ?? Number.POSITIVE_INFINITY);
      // After a failure it tries again when its node tells of it once more.
      return this.#givesUp || (onlyReads && isWaiting && result !== undefined) ? 'gone' : 'nothing';
    }
    if (connection.hasGone && Buffer.isBuffer(result)) attempt.putBack?.(this.#keys);
    // How long it has waited says nothing about how fast it is.
    if (isWaiting) this.#call.slot.startedUs = beganUs;
    this.#finish(replyOf(result));
    return 'served';
  }

  #endAt(endUs: number): void {
    const leftMs = (endUs - this.#server.clock.monotonicUs()) / 1000;
    this.#timer = this.#server.timers.after(Math.min(Math.max(0, leftMs), TIMER_MS_MAX), () => {
      if (leftMs > TIMER_MS_MAX) this.#endAt(endUs);
      else this.#end();
    });
  }

  #tryAgainAfter(ms: number): void {
    this.#again?.stop();
    this.#again = undefined;
    if (ms > TIMER_MS_MAX) return;
    this.#again = this.#server.timers.after(ms, () => this.#server.node.waiting.tryAgain(this.#id));
  }

  /** The time is over, the client has gone, or somebody has ended its wait. */
  #end(): void {
    if (this.#givesUp) return;
    this.#givesUp = true;
    if (!this.#isTrying) this.#giveUp();
  }

  #giveUp(): void {
    this.#call.slot.startedUs = this.#server.clock.monotonicUs();
    this.#finish(this.#block.end === 'error' ? new CommandError(UNBLOCKED) : NULL_ARRAY);
  }

  #finish(result: Reply | CommandError): void {
    const connection = this.#connection;
    this.#givesUp = true;
    this.#timer?.stop();
    this.#again?.stop();
    this.#server.node.waiting.end(this.#id);
    if (connection.block === this.#block) connection.block = undefined;
    connection.requests.resumeWith(() => finish(this.#call, result));
  }
}

/** Whether it can wait on after a failure: what it wants to take is still there. */
function hasTakenNothing(result: Exclude<Attempted, undefined>, isWaiting: boolean, onlyReads: boolean): boolean {
  if (Buffer.isBuffer(result) || result.failure === undefined) return false;
  // At first a client is told what is wrong, but not that others are busy with its keys.
  if (!isWaiting) return result.failure.code === 'Overloaded';
  if (onlyReads) return true;
  return !mayHaveWritten(result.failure);
}
