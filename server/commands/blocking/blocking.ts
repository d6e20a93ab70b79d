/** Commands that block until one of their keys has data, such as `BLPOP`. */

import { binaryText, hasSameBytes } from '../../../cluster/bytes/short-bytes.js';
import { isTransient } from '../../../cluster/failure.js';
import { COST_MS, expectWork, isLongWork } from '../../../cluster/ports/long-work.js';
import { sleep, type Timer } from '../../../cluster/ports/timers.js';
import { mayHaveWritten } from '../../../cluster/quorum/outcome.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { BlockedClient } from '../../../cluster/services/blocking/blocked-clients.js';
import {
  OVERDUE_CHECK_MS,
  OVERDUE_MS_MAX,
  POLLING,
  RENEW_MS,
  SET_KEYS_MIN,
  UNQUEUED_MS_MIN,
} from '../../../cluster/services/blocking/limits.js';
import type { Outcome } from '../../../cluster/services/blocking/wait-queue.js';
import { denialOf } from '../../acl/permission.js';
import { parseDouble } from '../../datatypes/parse-double.js';
import type { Block } from '../../net/connection/client-state.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { checkedTimeout } from '../arguments/words.js';
import { accessError } from '../checks/access-check.js';
import { homeErrorOfRequest } from '../checks/home-check.js';
import { type Call, finish } from '../command.js';
import { CommandError, fail, UNBLOCKED } from '../command-error.js';
import { NULL_ARRAY, type Reply } from '../reply.js';
import type { Server } from '../server.js';
import { type AttemptResult, attemptOnce, replyOf } from './attempt.js';
import { type AttemptSpec, BlockingAttempts, sourcesOf } from './blocking-attempts.js';

const PROMPT_MS_MAX = 100;

interface BlockingSpec extends AttemptSpec {
  /** 0 blocks indefinitely. */
  readonly timeoutMs: number;
  /** The reply if there is no data in a transaction or a script, where commands do not block. */
  readonly emptyReply: Reply;
}

/** Parses a timeout in seconds and returns it in ms. */
export function timeoutOf(argument: Buffer): number {
  // Redis parses a long double, so a number that overflows a double is merely too long a timeout.
  const seconds = parseDouble(argument) ?? (/^\d+e\d{3}$/i.test(binaryText(argument)) ? Infinity : undefined);
  if (seconds === undefined) fail('ERR timeout is not a float or out of range');
  return checkedTimeout(Math.ceil(seconds * 1000));
}

const lastAddresses = new WeakMap<ClientConnection, { keys: readonly Buffer[]; addresses: readonly Address[] }>();

/**
 * Returns the addresses of `keys`, which must come from `retainCall`. A repeated command with many keys reuses the same
 * array, so its keys are hashed and encoded only once.
 */
export function addressesOf({ connection, job }: Call, keys: readonly Buffer[]): readonly Address[] {
  if (keys.length < SET_KEYS_MIN) return keys.map((key) => job.addressOf(key));
  const last = lastAddresses.get(connection);
  const isSame =
    last?.keys.length === keys.length &&
    last.addresses[0].db === job.addressOf(keys[0]).db &&
    (last.keys === keys || last.keys.every((key, at) => key === keys[at] || hasSameBytes(key, keys[at])));
  const addresses = isSame ? last.addresses : keys.map((key) => job.addressOf(key));
  lastAddresses.set(connection, { keys, addresses });
  return addresses;
}

/** Serves the command if data is available, and otherwise blocks. The client's later requests queue behind it. */
export function attemptOrWait(call: Call, spec: BlockingSpec): void {
  const { connection } = call;
  if (call.job.isNested) {
    attemptOnce(call, spec.attempt(), spec.emptyReply);
    return;
  }
  connection.requests.suspendAttempt();
  void new BlockingCommand(call, spec).run();
}

class BlockingCommand {
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #attempts: BlockingAttempts;
  readonly #call: Call;
  readonly #spec: BlockingSpec;
  /** Hybrid clock timestamp of the command's arrival. */
  readonly #id: number;
  readonly #block: Block = {
    end: undefined,
    canUnblock: true,
    hasTimeout: false,
    isTrying: () => this.#isTrying,
    abandon: () => this.#end(),
    onUnblocked: () => this.#end(),
  };
  #timer: Timer | undefined;
  /** Retries when data may become available without a write. */
  #retryTimer: Timer | undefined;
  #isTrying = false;
  /** Whether the command has too many keys to be woken by their leaders. */
  readonly #polls: boolean;
  /** Monotonic times of the request's arrival and of its timeout, which starts once the keys were found empty. */
  readonly #arrivedUs: number;
  #endUs: number;
  /** Whether an attempt has spent the whole timeout behind earlier clients, which counts as being blocked. */
  #wasOverdue = false;
  #isTimedOut = false;
  /** Set once the wait is ending, either now or when the in-flight attempt completes. */
  #isEnding = false;

  constructor(call: Call, spec: BlockingSpec) {
    const { server, connection } = call;
    this.#id = server.node.hybridClock.next();
    this.#server = server;
    this.#connection = connection;
    this.#arrivedUs = call.slot.startedUs;
    const isWanted = (): boolean => !this.#hasLeft() && this.#isAllowed();
    this.#endUs = spec.timeoutMs > 0 ? server.clock.monotonicUs() + spec.timeoutMs * 1000 : Number.POSITIVE_INFINITY;
    const isOverdue = (): boolean => {
      const graceMs = this.#attempts.isWaiting ? OVERDUE_MS_MAX : Math.max(0, UNQUEUED_MS_MIN - spec.timeoutMs);
      this.#wasOverdue = server.clock.monotonicUs() > this.#endUs + graceMs * 1000;
      return this.#wasOverdue || this.#isEnding || connection.isClosed;
    };
    this.#attempts = new BlockingAttempts(call, spec, this.#id, isWanted, isOverdue);
    this.#call = call;
    this.#spec = spec;
    this.#polls = call.args.length > POLLING.keysAbove && sourcesOf(spec.attempt()).length > POLLING.keysAbove;
    this.#block.hasTimeout = spec.timeoutMs > 0;
  }

  async run(): Promise<void> {
    const { type, group, timeoutMs, survey } = this.#spec;
    const connection = this.#connection;
    const { blockedClients, clientTimers, clock } = this.#server.node;
    const { advancedMs } = clock;
    const client: BlockedClient = {
      id: this.#id,
      type,
      group,
      addresses: () => (this.#polls ? [] : sourcesOf(this.#spec.attempt())),
      versions: survey && (() => survey.versions),
      // A change of leaders registers the client early, so a wake-up can arrive during the first attempt.
      attempt: async (keys) => (this.#attempts.isWaiting || (await first) === 'nothing' ? this.#attempt(keys) : 'gone'),
    };
    blockedClients.arrive(client);
    const first = this.#attempt();
    if ((await first) !== 'nothing') return;
    this.#attempts.isWaiting = true;
    if (timeoutMs > 0) {
      if (!this.#wasOverdue) this.#endUs = clock.monotonicUs() + timeoutMs * 1000;
      this.#timer = clientTimers.after((this.#endUs - clock.monotonicUs()) / 1000, () => this.#timeOut(), advancedMs);
    }
    // Keep reading from the socket while blocked, to detect a disconnect.
    connection.block = this.#block;
    connection.requests.markBlocked();
    if (this.#isEnding) return;
    if (connection.isClosed) return this.#end();
    await blockedClients.begin(client);
    if (!this.#isEnding && connection.isClosed) this.#end();
  }

  async #attempt(written?: ReadonlySet<string>): Promise<Outcome> {
    const { isWaiting } = this.#attempts;
    const { pause, clock } = this.#server;
    const connection = this.#connection;
    // An attempt is a write, so it must respect `CLIENT PAUSE`.
    if (this.#isEnding) return 'gone';
    if (isWaiting && pause.appliesTo(connection, true)) {
      this.#attempts.wasRefused = false;
      if (this.#polls) this.#pollAfter(clock.monotonicUs(), this.#server.node.clock.advancedMs);
      return 'gone';
    }
    // As in Redis, permissions are checked again when the client is woken.
    const refusal = this.#accessError() ?? homeErrorOfRequest(this.#server, this.#call.args);
    if (refusal !== undefined) {
      this.#call.slot.startedUs = clock.monotonicUs();
      this.#finish(new CommandError(refusal, 'latin1'));
      return 'gone';
    }
    const beganUs = clock.monotonicUs();
    const { advancedMs } = this.#server.node.clock;
    this.#isTrying = true;
    this.#expectWork();
    // Waiting in a last attempt would delay the client's wake-up, so that the queue would be served one by one.
    const { attempt, result } = await this.#attempts.run(written, !this.#isTimedOut || written !== undefined);
    this.#isTrying = false;
    const onlyReads = this.#spec.type === 'stream' && this.#spec.group === undefined;
    if (result === undefined || canKeepWaiting(result, isWaiting, onlyReads)) {
      if (this.#hasLeft()) this.#isEnding = true;
      if (this.#isEnding) this.#finishUnserved();
      else if (this.#polls) this.#pollAfter(beganUs, advancedMs);
      else this.#retryAfter(attempt.retryAfterMs?.() ?? Number.POSITIVE_INFINITY, advancedMs);
      // After a failure, the command is retried when its node next announces the blocked client. Only contention lets
      // it stay at the head of the queue: its destination may be unavailable while other clients could be served.
      const hasFailed = result instanceof CommandError && (onlyReads || !isTransient(result.failure));
      return this.#isEnding || (isWaiting && hasFailed) ? 'gone' : 'nothing';
    }
    // Only a transaction checks the permissions just before it commits.
    const wasUnchecked = Buffer.isBuffer(result) && attempt.skipsTransaction === true;
    const denial = wasUnchecked ? this.#accessError() : undefined;
    if (Buffer.isBuffer(result) && (this.#hasLeft() || connection.discardsReplies || denial !== undefined))
      attempt.putBack?.(this.#call.job.keys);
    // Exclude the time spent blocked from the command's latency.
    if (isWaiting) this.#call.slot.startedUs = beganUs;
    this.#finish(denial === undefined ? replyOf(result) : new CommandError(denial, 'latin1'));
    return 'served';
  }

  /**
   * A first attempt that is not prompt counts as blocked, so the end of the input disconnects its client. It could
   * otherwise take an element that was pushed long after the client had gone.
   */
  #hasLeft(): boolean {
    const connection = this.#connection;
    const { hasInputEnded, wasHeldBack } = connection.requests;
    if (hasInputEnded && (wasHeldBack || this.#server.clock.monotonicUs() - this.#arrivedUs > PROMPT_MS_MAX * 1000))
      connection.close('it closed the connection');
    return connection.isDisconnected;
  }

  /** Unlike `#accessError`, this logs nothing. */
  #isAllowed(): boolean {
    const { job, slot, args } = this.#call;
    return (
      job.user.isUnrestricted || slot.command === undefined || denialOf(job.user, slot.command, args) === undefined
    );
  }

  #accessError(): string | undefined {
    const { command } = this.#call.slot;
    return command && accessError(this.#call, command);
  }

  /**
   * A last attempt finds the elements whose wake-up has not arrived yet. Empty keys need none: it would wait for locks
   * and leaders, and could end in doubt. If it is refused, the client stays blocked until the clients ahead have taken
   * those elements. Later ones could keep it until its own timeout, and a reply that crosses a disconnect is lost.
   */
  async #timeOut(): Promise<void> {
    const { node, timers, clock } = this.#server;
    const untilUs = clock.monotonicUs() + OVERDUE_MS_MAX * 1000;
    this.#isTimedOut = true;
    const areLeft = this.#polls ? async () => true : await this.#attempts.watchElements();
    for (let mayRetry = areLeft !== undefined; mayRetry; mayRetry = (await areLeft?.()) === true) {
      await node.blockedClients.retry(this.#id);
      if (!this.#attempts.wasRefused || this.#isEnding || clock.monotonicUs() > untilUs) break;
      await sleep(timers, OVERDUE_CHECK_MS);
    }
    this.#end();
  }

  #pollAfter(beganUs: number, advancedMs: number): void {
    const tookMs = (this.#server.clock.monotonicUs() - beganUs) / 1000;
    this.#retryAfter(Math.max(RENEW_MS, POLLING.pauses * tookMs), advancedMs);
  }

  #expectWork(): void {
    const ms = this.#call.args.length * COST_MS.argument;
    if (isLongWork(ms)) expectWork(ms, () => !this.#isTrying);
  }

  #retryAfter(ms: number, advancedMs: number): void {
    this.#retryTimer?.stop();
    this.#retryTimer = undefined;
    if (ms === Number.POSITIVE_INFINITY) return;
    const { blockedClients, clientTimers } = this.#server.node;
    this.#retryTimer = clientTimers.after(ms, () => blockedClients.retry(this.#id), advancedMs);
  }

  /** Ends the wait on a timeout, a disconnect or `CLIENT UNBLOCK`. */
  #end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    if (!this.#isTrying) this.#finishUnserved();
  }

  #finishUnserved(): void {
    this.#call.slot.startedUs = this.#server.clock.monotonicUs();
    this.#finish(this.#block.end === 'error' ? new CommandError(UNBLOCKED) : NULL_ARRAY);
  }

  #finish(result: Reply | CommandError): void {
    const connection = this.#connection;
    this.#isEnding = true;
    this.#timer?.stop();
    this.#retryTimer?.stop();
    this.#server.node.blockedClients.end(this.#id);
    if (connection.block === this.#block) connection.block = undefined;
    connection.requests.resumeWith(() => finish(this.#call, result));
  }
}

/** Whether the command can stay blocked after a cluster failure, because the attempt consumed nothing. */
function canKeepWaiting(result: Exclude<AttemptResult, undefined>, isWaiting: boolean, onlyReads: boolean): boolean {
  if (Buffer.isBuffer(result) || result.failure === undefined) return false;
  // On the first attempt, report every failure to the client except contention on its keys.
  if (!isWaiting) return isTransient(result.failure);
  // No retry can succeed.
  if (result.failure.code === 'Refused') return false;
  return onlyReads || !mayHaveWritten(result.failure);
}
