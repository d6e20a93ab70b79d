/** Commands that wait until there is something in their keys, such as `BLPOP`. */

import type { Keys } from '../../cluster/executor/keys.js';
import type { Timer } from '../../cluster/ports/timers.js';
import { mayHaveWritten } from '../../cluster/quorum/outcome.js';
import type { CollectionType } from '../../cluster/version/collection.js';
import type { Outcome } from '../../cluster/waiting/line.js';
import type { Block } from '../net/client-state.js';
import type { ClientConnection } from '../net/connection.js';
import type { ReplySlot } from '../net/reply-line.js';
import { ownCopy } from '../resp/request-bytes.js';
import type { Server } from '../server.js';
import { parseDouble } from './arguments/double.js';
import { type Attempt, type Attempted, answerAttempt, attemptInTurn, attemptOnce } from './attempt.js';
import { type Call, refuse } from './command.js';
import { UNBLOCKED } from './errors.js';
import { readable, shownAt } from './shown-sibling.js';

const INT64_MAX = 2 ** 63;
/** The longest delay of a timer. A longer wait takes several. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/** Of more keys, it is read first which of them have something, and only such a key is taken. Most of those who wait for many find nothing. */
const TAKEN_UNREAD_MAX = 8;

interface Waited {
  /** Of the keys. */
  readonly type: CollectionType;
  /** Of consumers of streams, as a binary string. */
  readonly group?: string | undefined;
  /** 0: for ever. */
  readonly timeoutMs: number;
  /** Made anew for each attempt, as databases can be swapped meanwhile. `only`: those of its keys that may have something, as
   * binary strings; undefined: any. */
  readonly attempt: (only?: ReadonlySet<string>) => Attempt;
  /** In a transaction or a script nobody waits. Writes the reply if there is nothing. */
  readonly answerNothing: (out: ReplySlot['out']) => void;
}

/** A timeout in seconds as ms, or the text of an error. */
export function timeoutOf(argument: Buffer): number | string {
  const seconds = parseDouble(argument);
  if (seconds === undefined) return 'ERR timeout is not a float or out of range';
  const ms = Math.ceil(seconds * 1000);
  // Redis has no larger numbers, and takes these for negative ones.
  return ms < 0 || ms >= INT64_MAX ? 'ERR timeout is negative' : ms;
}

/**
 * The call, for as long as its command may wait. Arguments share their memory with those of other clients, so these are
 * copies.
 */
export function keptCall({ server, connection, slot, args }: Call): Call {
  const own = args.map(ownCopy);
  slot.args = own;
  return { server, connection, slot, args: own };
}

/** Takes what is there, or waits. The client's later requests wait behind it. */
export function attemptOrWait(call: Call, waited: Waited): void {
  const { server, connection, slot } = call;
  if (!connection.asksCluster || connection.executing > 0) {
    attemptOnce(call, waited.attempt(), waited.answerNothing);
    return;
  }
  connection.requests.suspend();
  void new BlockingCommand(server, connection, slot, waited).run();
}

class BlockingCommand {
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #keys: Keys;
  readonly #slot: ReplySlot;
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

  constructor(server: Server, connection: ClientConnection, slot: ReplySlot, waited: Waited) {
    this.#id = server.node.hybridClock.next();
    this.#server = server;
    this.#connection = connection;
    this.#keys = connection.session;
    this.#slot = slot;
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

  /** The keys that may have something, one after the other. A few are taken together, which is `undefined`. */
  #toTry(): Promise<readonly (ReadonlySet<string> | undefined)[]> {
    const { type, attempt } = this.#waited;
    const { addresses } = attempt();
    let left = addresses.length;
    // That a stream is there says nothing about new entries.
    if (type === 'stream' || left <= TAKEN_UNREAD_MAX) return Promise.resolve([undefined]);
    const mayHold: boolean[] = [];
    return new Promise((resolve) => {
      this.#keys.getTogether(addresses, (index, failure, object) => {
        const address = addresses[index];
        const isMissing = address !== undefined && shownAt(this.#server, address, readable(this.#server, object)) < 0;
        mayHold[index] = failure !== undefined || !isMissing;
        if (--left > 0) return;
        resolve(addresses.filter((_address, at) => mayHold[at]).map(({ key }) => new Set([key])));
      });
    });
  }

  async #attempt(isWaiting: boolean, only?: ReadonlySet<string>): Promise<Outcome> {
    const { pause, clock } = this.#server;
    const connection = this.#connection;
    // It writes, and so it waits as other writes do.
    if (this.#givesUp || (isWaiting && pause.concerns(connection, true))) return 'gone';
    const beganUs = clock.monotonicUs();
    const attempt = this.#waited.attempt(only);
    this.#isTrying = true;
    const result = await new Promise<Attempted>((resolve) => {
      const isWanted = (): boolean => !connection.hasGone;
      attemptInTurn(this.#keys, attempt, { isWaiting, isWanted }, resolve);
    });
    this.#isTrying = false;
    // Others of its keys may have something all the same.
    const isAboutSome = isWaiting && only !== undefined && !this.#givesUp;
    if (isAboutSome && result !== undefined && 'error' in result) return this.#attempt(true);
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
    if (isWaiting) this.#slot.startedUs = beganUs;
    this.#finish(() => answerAttempt(this.#server, this.#slot, result));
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
    const server = this.#server;
    const slot = this.#slot;
    slot.startedUs = server.clock.monotonicUs();
    this.#finish(() => {
      if (this.#block.end === 'error') return refuse(server, slot, UNBLOCKED);
      slot.out.nullArray();
      slot.complete();
    });
  }

  #finish(answer: () => void): void {
    const connection = this.#connection;
    this.#givesUp = true;
    this.#timer?.stop();
    this.#again?.stop();
    this.#server.node.waiting.end(this.#id);
    if (connection.block === this.#block) connection.block = undefined;
    connection.requests.resumeWith(answer);
  }
}

/** Whether it can wait on after a failure: what it wants to take is still there. */
function hasTakenNothing(result: Exclude<Attempted, undefined>, isWaiting: boolean, onlyReads: boolean): boolean {
  if (Buffer.isBuffer(result) || 'error' in result) return false;
  // At first a client is told what is wrong, but not that others are busy with its keys.
  if (!isWaiting) return result.code === 'Overloaded';
  if (onlyReads) return true;
  return !mayHaveWritten(result);
}
