/** Commands that block until one of their keys has data, such as `BLPOP`. */

import { binaryText, hasSameBytes, partOf } from '../../cluster/bytes/short-bytes.js';
import type { Keys } from '../../cluster/executor/keys.js';
import { isTransient } from '../../cluster/failure.js';
import type { Timer } from '../../cluster/ports/timers.js';
import { mayHaveWritten } from '../../cluster/quorum/outcome.js';
import type { Address } from '../../cluster/ring/address.js';
import { SET_KEYS_MIN } from '../../cluster/services/blocking/limits.js';
import type { Outcome } from '../../cluster/services/blocking/wait-queue.js';
import type { CollectionType } from '../../cluster/versioning/collection.js';
import { denialOf } from '../acl/permission.js';
import type { Block } from '../net/connection/client-state.js';
import type { ClientConnection } from '../net/connection/connection.js';
import { accessError } from './access-check.js';
import { parseDouble } from './arguments/double.js';
import { checkedTimeout } from './arguments/words.js';
import { type Attempt, type AttemptResult, attemptInTransaction, attemptOnce, replyOf } from './attempt.js';
import { type Call, finish } from './command.js';
import { CommandError, fail, UNBLOCKED } from './command-error.js';
import { homeErrorOfRequest } from './home-check.js';
import { NULL_ARRAY, type Reply } from './reply.js';
import type { Server } from './server.js';
import { hasVisibleValue } from './visible-sibling.js';

/** Maximum delay of a Node timer. Longer timeouts chain several timers. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/**
 * With more keys than this, read them first and lock only those that exist. Clients that block on many keys usually
 * find all of them empty.
 */
const LOCK_WITHOUT_READ_MAX = 8;

/**
 * Each connection's last copied arguments. Queue workers repeat the same command, and copying hundreds of keys each
 * time would burden the garbage collector.
 */
const lastArguments = new WeakMap<ClientConnection, Buffer[]>();

/** The keys to try, one entry per attempt, in order. An `undefined` entry means all keys in a single attempt. */
type Candidates = readonly (ReadonlySet<string> | undefined)[];

interface BlockingSpec {
  /** The data type that the keys must have. */
  readonly type: CollectionType;
  /** The stream consumer group, as a binary string. */
  readonly group?: string | undefined;
  /** Whether an attempt on one key is a single command, which the key's leader can run. */
  readonly isOneCommand?: boolean;
  /** 0 blocks indefinitely. */
  readonly timeoutMs: number;
  /**
   * Creates a fresh attempt each time, because `SWAPDB` may run while the client is blocked. `only` restricts the
   * attempt to the given keys, as binary strings.
   */
  readonly attempt: (only?: ReadonlySet<string>) => Attempt;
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

/**
 * Returns a version of the call that is safe to keep while the command waits. The arguments are copied, because they
 * share memory with other clients' requests.
 */
export function retainCall({ server, connection, caller, job, slot, args }: Call): Call {
  const last = lastArguments.get(connection);
  const isRepeated = last?.length === args.length && last.every((arg, at) => hasSameBytes(arg, args[at]));
  const copies = isRepeated ? last : copiesOf(args);
  if (args.length > SET_KEYS_MIN) lastArguments.set(connection, copies);
  slot.args = copies;
  return { server, connection, caller, job, args: copies, slot };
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

/** Serves the command if data is available, and otherwise blocks. The client's later requests queue behind it. */
export function attemptOrWait(call: Call, spec: BlockingSpec): void {
  const { connection } = call;
  if (call.job.isNested) {
    attemptOnce(call, spec.attempt(), spec.emptyReply);
    return;
  }
  connection.requests.suspend();
  void new BlockingCommand(call, spec).run();
}

class BlockingCommand {
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #keys: Keys;
  readonly #call: Call;
  readonly #spec: BlockingSpec;
  /** Hybrid clock timestamp of the command's arrival. */
  readonly #id: number;
  readonly #block: Block = {
    end: undefined,
    canUnblock: true,
    hasTimeout: false,
    abandon: () => this.#end(),
    onUnblocked: () => this.#end(),
  };
  #timer: Timer | undefined;
  /** Retries when data may become available without a write. */
  #retryTimer: Timer | undefined;
  #isTrying = false;
  /** Set once the wait is ending, either now or when the in-flight attempt completes. */
  #isEnding = false;

  constructor(call: Call, spec: BlockingSpec) {
    const { server, connection } = call;
    this.#id = server.node.hybridClock.next();
    this.#server = server;
    this.#connection = connection;
    this.#keys = call.job.keys;
    this.#call = call;
    this.#spec = spec;
    this.#block.hasTimeout = spec.timeoutMs > 0;
  }

  async run(): Promise<void> {
    const { type, group, timeoutMs } = this.#spec;
    const connection = this.#connection;
    const endUs = this.#server.clock.monotonicUs() + timeoutMs * 1000;
    const candidates = await this.#uncontested(await this.#candidateKeys());
    for (const only of candidates) if ((await this.#attempt(false, only)) !== 'nothing') return;
    if (timeoutMs > 0) this.#endAt(endUs);
    // Keep reading from the socket while blocked, to detect a disconnect.
    connection.block = this.#block;
    connection.requests.markBlocked();
    if (this.#isEnding) return;
    if (connection.isClosed) return this.#end();
    await this.#server.node.blockedClients.begin({
      id: this.#id,
      type,
      group,
      addresses: () => this.#sources(),
      attempt: (keys) => this.#attempt(true, keys),
    });
    if (!this.#isEnding && connection.isClosed) this.#end();
  }

  #sources(only?: ReadonlySet<string>): readonly Address[] {
    const { addresses, sources = addresses } = this.#spec.attempt(only);
    return sources;
  }

  /**
   * Omits the keys for which other clients are blocked, because those clients must be served first. The order of the
   * keys takes precedence, so no key is omitted in favour of a later one.
   */
  async #uncontested(candidates: Candidates): Promise<Candidates> {
    const { type } = this.#spec;
    // Stream entries are not popped, and the first read also validates the arguments.
    if (type === 'stream' || candidates.length === 0) return candidates;
    const sources = candidates.flatMap((only) => this.#sources(only));
    const contested = await this.#server.node.blockedClients.contested(this.#id, type, sources);
    if (contested.size === 0) return candidates;
    if (sources.every(({ key }) => contested.has(key))) return [];
    const existing = candidates.includes(undefined) ? await this.#existingKeys(sources) : candidates;
    const last = existing.findLastIndex((only) => this.#sources(only).some(({ key }) => !contested.has(key)));
    return existing.slice(0, last + 1);
  }

  #candidateKeys(): Promise<Candidates> {
    const { type, attempt } = this.#spec;
    const { addresses } = attempt();
    // Checking for existence does not help with streams, since an existing stream may have no new entries.
    if (type === 'stream' || addresses.length === 1) return Promise.resolve([undefined]);
    if (addresses.length <= LOCK_WITHOUT_READ_MAX && !this.#popsAtLeader(addresses))
      return Promise.resolve([undefined]);
    return this.#existingKeys(addresses);
  }

  /** Returns one attempt for each key that may have a value. */
  #existingKeys(addresses: readonly Address[]): Promise<Candidates> {
    let left = addresses.length;
    const mayHold: boolean[] = [];
    return new Promise((resolve) => {
      this.#keys.getMany(addresses, (index, failure, object) => {
        mayHold[index] =
          failure !== undefined || hasVisibleValue(this.#server, addresses[index], object, this.#keys.nowMs());
        if (--left > 0) return;
        resolve(addresses.filter((_address, at) => mayHold[at]).map(({ key }) => new Set([key])));
      });
    });
  }

  /**
   * Whether the pop can run as a single command at the key's leader, where it is batched with pushes. A transaction
   * would keep the keys locked for several round trips.
   */
  #popsAtLeader(addresses: readonly Address[]): boolean {
    return this.#spec.isOneCommand === true && addresses.every((address) => this.#server.node.hasReceipts(address));
  }

  async #attempt(isWaiting: boolean, only?: ReadonlySet<string>): Promise<Outcome> {
    const { pause, clock } = this.#server;
    const connection = this.#connection;
    // An attempt is a write, so it must respect `CLIENT PAUSE`.
    if (this.#isEnding || (isWaiting && pause.appliesTo(connection, true))) return 'gone';
    // As in Redis, permissions are checked again when the client is woken.
    const refusal = this.#accessError() ?? homeErrorOfRequest(this.#server, this.#call.args);
    if (refusal !== undefined) {
      this.#call.slot.startedUs = clock.monotonicUs();
      this.#finish(new CommandError(refusal, 'latin1'));
      return 'gone';
    }
    const beganUs = clock.monotonicUs();
    const attempt = this.#spec.attempt(only);
    // A blocked client may disconnect during the attempt, so it needs a transaction, which can be rolled back.
    const skipsTransaction = !isWaiting && attempt.addresses.length === 1 && this.#popsAtLeader(attempt.addresses);
    this.#isTrying = true;
    const result = await new Promise<AttemptResult>((resolve) => {
      const isWanted = (): boolean => !connection.isDisconnected && this.#isAllowed();
      attemptInTransaction(
        this.#keys,
        skipsTransaction ? { ...attempt, skipsTransaction } : attempt,
        { isWaiting, isWanted },
        resolve,
      );
    });
    this.#isTrying = false;
    // The error concerns only the keys in `only`. Retry with all keys, since others may have data.
    const isPartial = isWaiting && only !== undefined && !this.#isEnding;
    if (isPartial && result instanceof CommandError && result.failure === undefined) return this.#attempt(true);
    const onlyReads = this.#spec.type === 'stream' && this.#spec.group === undefined;
    if (result === undefined || canKeepWaiting(result, isWaiting, onlyReads)) {
      if (connection.isDisconnected) this.#isEnding = true;
      if (this.#isEnding) this.#finishUnserved();
      else this.#retryAfter(attempt.retryAfterMs?.() ?? Number.POSITIVE_INFINITY);
      // After a failure, the command is retried when its node next announces the blocked client. Only contention lets
      // it stay at the head of the queue: its destination may be unavailable while other clients could be served.
      const hasFailed = result instanceof CommandError && (onlyReads || !isTransient(result.failure));
      return this.#isEnding || (isWaiting && hasFailed) ? 'gone' : 'nothing';
    }
    // Only a transaction checks the permissions just before it commits.
    const wasUnchecked = Buffer.isBuffer(result) && (skipsTransaction || attempt.skipsTransaction === true);
    const denial = wasUnchecked ? this.#accessError() : undefined;
    if (Buffer.isBuffer(result) && (connection.isDisconnected || denial !== undefined)) attempt.putBack?.(this.#keys);
    // Exclude the time spent blocked from the command's latency.
    if (isWaiting) this.#call.slot.startedUs = beganUs;
    this.#finish(denial === undefined ? replyOf(result) : new CommandError(denial, 'latin1'));
    return 'served';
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

  #endAt(endUs: number): void {
    const leftMs = (endUs - this.#server.clock.monotonicUs()) / 1000;
    this.#timer = this.#server.timers.after(Math.min(Math.max(0, leftMs), TIMER_MS_MAX), () => {
      if (leftMs > TIMER_MS_MAX) this.#endAt(endUs);
      else this.#end();
    });
  }

  #retryAfter(ms: number): void {
    this.#retryTimer?.stop();
    this.#retryTimer = undefined;
    if (ms > TIMER_MS_MAX) return;
    this.#retryTimer = this.#server.timers.after(ms, () => this.#server.node.blockedClients.retry(this.#id));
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
