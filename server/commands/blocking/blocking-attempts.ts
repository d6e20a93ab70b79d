/**
 * Tries to serve a blocking command from its first non-empty key, without overtaking a blocked client
 * (`cluster/services/blocking/README.md`).
 */

import { chunksOf } from '../../../cluster/bytes/chunks.js';
import type { PopTurn } from '../../../cluster/collections/pop-turn.js';
import { endOfTick } from '../../../cluster/ports/timers.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Contested } from '../../../cluster/services/blocking/blocked-clients.js';
import { READS_PER_STEP } from '../../../cluster/services/blocking/limits.js';
import { type CollectionType, decodeCollection } from '../../../cluster/versioning/collection.js';
import { soleValue } from '../../../cluster/versioning/encoded.js';
import { COUNTERS_PER_MS } from '../../../cluster/versioning/hybrid-clock.js';
import { COLLECTION } from '../../../cluster/versioning/kinds.js';
import type { Call } from '../command.js';
import { CommandError } from '../command-error.js';
import { callAll, type FunctionCall, integerIn, SHARED_READ } from '../function-call.js';
import { runProgram } from '../program.js';
import { hasVisibleValue } from '../visible-sibling.js';
import { type Attempt, type AttemptResult, attemptInTransaction, isNotNext, type TurnAt } from './attempt.js';

/** Up to this many keys are popped one after another, without first reading their sizes. */
const POP_WITHOUT_READ_MAX = 2;
/** A command with more keys usually finds all of them empty, which a plain read shows at the least cost. */
const FEW_KEYS_MAX = 8;
/** A plain read may see half of a transaction, so it justifies only the pop of an element that is this old. */
const COMMITTED_MS = 100;
/** After this many refused pops, a command locks its keys: a stack's top element may always be too new. */
const UNLOCKED_ROUNDS_MAX = 3;
/** After this many, it waits to be woken. */
const ROUNDS_MAX = 8;

/**
 * What each connection's last command found at once: the index of its first key with elements, or no elements. The next
 * will probably find the same.
 */
const lastFound = new WeakMap<Call['connection'], number | 'nothing'>();

/** Narrows a command with many streams down to those that it has to read. */
export interface Survey {
  /** Resolves to their keys, as binary strings. `written` are the keys for which the client was woken. */
  select(isWaiting: boolean, written?: ReadonlySet<string>): Promise<ReadonlySet<string> | CommandError>;
  /** See `BlockedClient.versions`. */
  readonly versions: Uint32Array | undefined;
}

export interface AttemptSpec {
  /** The data type that the keys must have. */
  readonly type: CollectionType;
  /** The stream consumer group, as a binary string. */
  readonly group?: string | undefined;
  /** Counts a key's elements. Set if an attempt on one key is a single command, which the key's leader can run. */
  readonly size?: FunctionCall;
  readonly survey?: Survey | undefined;
  /**
   * Creates a fresh attempt each time, because `SWAPDB` may run while the client is blocked. `only` restricts the
   * attempt to the given keys, as binary strings.
   */
  readonly attempt: (only?: ReadonlySet<string>) => Attempt;
}

/** Selects among existing keys. `collection` is the encoded value, if it is one small collection. */
type KeyFilter = (address: Address, collection: Buffer | undefined) => boolean;

interface Tried {
  readonly attempt: Attempt;
  readonly result: AttemptResult;
}

export function sourcesOf({ addresses, sources = addresses }: Attempt): readonly Address[] {
  return sources;
}

function namesIn(collection: Buffer): string[] {
  return decodeCollection(collection).elements.map(({ name }) => name);
}

function areEmpty(addresses: readonly Address[], contested: Contested): boolean {
  return addresses.every(({ key }) => contested.get(key) === 'empty');
}

export class BlockingAttempts {
  /** Whether the client has joined the wait queues. */
  isWaiting = false;
  /** Whether the last attempt found elements, but had to leave them to other clients for now. */
  wasRefused = false;
  #waitsForTurn = true;

  /**
   * `id` is the hybrid clock counter of the command's arrival. Nothing is popped once `isWanted` returns false, and no
   * other client is awaited once `isOverdue` returns true.
   */
  constructor(
    private readonly call: Call,
    private readonly spec: AttemptSpec,
    private readonly id: number,
    private readonly isWanted: () => boolean,
    private readonly isOverdue: () => boolean,
  ) {}

  /** `written` are the keys for which the client was woken. Without `waitsForTurn`, a refusal ends the attempt. */
  async run(written: ReadonlySet<string> | undefined, waitsForTurn: boolean): Promise<Tried> {
    this.#waitsForTurn = waitsForTurn;
    const tried = await this.#runRounds(written);
    if (tried.result === undefined && !this.isWaiting) lastFound.set(this.call.connection, 'nothing');
    return tried;
  }

  async #runRounds(written: ReadonlySet<string> | undefined): Promise<Tried> {
    const promising = new Set(written);
    for (let round = 1; ; round++) {
      const all = this.spec.attempt();
      const tried = await (this.spec.type === 'stream' ? this.#read(all, written) : this.#pop(all, round, promising));
      this.wasRefused = isNotNext(tried.result);
      if (!this.wasRefused) return tried;
      if (this.#isQueuedEarly || !this.#waitsForTurn) return { ...tried, result: undefined };
      const sources = sourcesOf(tried.attempt);
      for (const { key } of sources) promising.add(key);
      const contested = await this.#contested(sources);
      const hasTriedAll = this.spec.type === 'stream' || sources.at(-1)?.key === sourcesOf(all).at(-1)?.key;
      const isExhausted = contested.size === sources.length && hasTriedAll;
      if (isExhausted || round === ROUNDS_MAX) return { ...tried, result: undefined };
    }
  }

  /** Whether the client was registered during its first attempt. It then waits for a wake-up, which is much faster. */
  get #isQueuedEarly(): boolean {
    return !this.isWaiting && this.call.server.node.blockedClients.isRegistered(this.id);
  }

  /**
   * Reads the keys that supply data. Resolves to undefined if all are empty, or else to a function that tells whether
   * any of those elements may remain. With a survey, which is cheaper, nothing is read.
   */
  async watchElements(): Promise<(() => Promise<boolean>) | undefined> {
    if (this.spec.survey !== undefined) return async () => true;
    const noted = new Map<string, ReadonlySet<string>>();
    const note: KeyFilter = ({ key }, collection) => {
      if (collection !== undefined) noted.set(key, new Set(namesIn(collection)));
      return true;
    };
    const hasNoted: KeyFilter = ({ key }, collection) => {
      const names = noted.get(key);
      return !names || !collection || namesIn(collection).some((name) => names.has(name));
    };
    const sources = await this.#existing(sourcesOf(this.spec.attempt()), false, note);
    return sources.length === 0 ? undefined : async () => (await this.#existing(sources, true, hasNoted)).length > 0;
  }

  async #read(all: Attempt, written: ReadonlySet<string> | undefined): Promise<Tried> {
    const { survey } = this.spec;
    if (survey === undefined) return this.#try(all);
    const due = await survey.select(this.isWaiting, written);
    if (due instanceof CommandError) return { attempt: all, result: due };
    return due.size === 0 ? { attempt: all, result: undefined } : this.#try(this.spec.attempt(due));
  }

  /** `promising` are the keys that are known to have had elements. */
  async #pop(all: Attempt, round: number, promising: ReadonlySet<string>): Promise<Tried> {
    const { size } = this.spec;
    const { addresses } = all;
    if (size === undefined) return this.#try(all);
    // At the leader, a pop is batched with others. A transaction would lock the keys for several round trips.
    const skipsTransaction = this.#areGated(addresses);
    const hasMany = addresses.length > FEW_KEYS_MAX;
    const { connection } = this.call;
    const expected = round === 1 && !this.isWaiting ? lastFound.get(connection) : undefined;
    if (!this.isWaiting) lastFound.delete(connection);
    // A leader answers this query alone, whereas a replica has to confirm an empty pop.
    const mayAsk = expected === 'nothing' && skipsTransaction && !hasMany && this.#mayBlockUntried(all);
    if (mayAsk && areEmpty(addresses, await this.#contested(addresses, false)))
      return { attempt: all, result: undefined };
    if (addresses.length === 1) return this.#try({ ...all, skipsTransaction });
    if (round > UNLOCKED_ROUNDS_MAX || (!skipsTransaction && !hasMany)) return this.#try(all);
    // An element that is older than this was there when the earlier keys were found empty.
    const began = this.call.server.node.hybridClock.next();
    const popFrom = async (address: Address): Promise<Tried> => {
      const attempt = { ...this.spec.attempt(new Set([address.key])), skipsTransaction };
      const counterMax = hasMany && !promising.has(address.key) ? began - COMMITTED_MS * COUNTERS_PER_MS : began;
      const tried = await this.#try(attempt, address === addresses[0] ? undefined : counterMax);
      if (Buffer.isBuffer(tried.result) && !this.isWaiting) lastFound.set(connection, addresses.indexOf(address));
      return tried;
    };
    const popFirst = async (candidates: readonly Address[]): Promise<Tried> => {
      let tried: Tried = { attempt: all, result: undefined };
      for (const address of candidates) {
        tried = await popFrom(address);
        if (tried.result !== undefined) break;
      }
      return tried;
    };
    if (hasMany) {
      // A leader responds only after the transactions on its key have committed, so the plain read sees all of them.
      await this.#nonEmpty(
        addresses.filter(({ key }) => promising.has(key)),
        size,
      );
      return popFirst(await this.#existing(addresses));
    }
    if (addresses.length <= POP_WITHOUT_READ_MAX) return popFirst(addresses);
    // The keys from the likely one on need no read, unless it turns out to be empty.
    const likely = typeof expected === 'number' ? expected : addresses.findIndex(({ key }) => promising.has(key));
    if (likely < 0 || likely >= addresses.length) return popFirst(await this.#nonEmpty(addresses, size));
    const tried = await popFirst([...(await this.#nonEmpty(addresses.slice(0, likely), size)), addresses[likely]]);
    if (tried.result !== undefined) return tried;
    return popFirst(await this.#nonEmpty(addresses.slice(likely + 1), size));
  }

  /**
   * Whether the command may block as soon as the leaders report empty keys. That query can overtake the connection's
   * earlier writes, and only a transaction rejects a mixture with strict keys.
   */
  #mayBlockUntried({ addresses }: Attempt): boolean {
    const { connection, server, slot } = this.call;
    const isStrict = addresses.some((address) => server.node.strict.covers(address));
    return !this.isWaiting && !isStrict && connection.replies.isFirst(slot);
  }

  /** Whether the leaders check the turn of a single command, and its reply survives their failure. */
  #areGated(addresses: readonly Address[]): boolean {
    const { node } = this.call.server;
    return node.blockedClients.hasTurns && addresses.every((address) => node.hasReceipts(address));
  }

  async #try(attempt: Attempt, counterMax?: number): Promise<Tried> {
    const { call, id, isWaiting, isWanted } = this;
    const { type, group } = this.spec;
    const turn: PopTurn = { node: call.server.node.membership.self.id, id, type, group, isWaiting, counterMax };
    let turnAt: TurnAt = () => turn;
    let planned = attempt;
    if (type === 'stream' && group === undefined) turnAt = () => undefined;
    else if (attempt.skipsTransaction !== true || !this.#areGated(attempt.addresses)) {
      // No leader sees the pops of a transaction. On a contested key, a pop only shows whether there are elements.
      const sources = sourcesOf(attempt);
      // Idle workers must not lock the keys that producers write.
      const maySkip = this.#mayBlockUntried(attempt);
      const contested = await this.#contested(sources);
      if (maySkip && areEmpty(sources, contested)) return { attempt, result: undefined };
      turnAt = ({ key }) =>
        contested.has(key) ? { ...turn, counterMax: 0 } : counterMax === undefined ? undefined : turn;
      if (contested.size > 0) planned = { ...attempt, skipsTransaction: false };
    }
    if (!isWanted()) return { attempt, result: undefined };
    return new Promise((resolve) => {
      attemptInTransaction(call.job.keys, planned, { isWaiting, isWanted, turnAt }, (result) =>
        resolve({ attempt: planned, result }),
      );
    });
  }

  #contested(addresses: readonly Address[], waits = this.#waitsForTurn): Promise<Contested> {
    const { type, group } = this.spec;
    const givesUp = (): boolean => !waits || this.isOverdue() || this.#isQueuedEarly;
    return this.call.server.node.blockedClients.contested({ id: this.id, type, group }, addresses, givesUp);
  }

  async #existing(
    addresses: readonly Address[],
    keepsUnreadable = true,
    filter?: KeyFilter,
  ): Promise<readonly Address[]> {
    if (addresses.length <= READS_PER_STEP) return this.#readStep(addresses, keepsUnreadable, filter);
    const found: (readonly Address[])[] = [];
    for (const step of chunksOf(addresses, READS_PER_STEP)) {
      if (!this.isWanted()) break;
      found.push(await this.#readStep(step, keepsUnreadable, filter));
      await endOfTick(this.call.server.timers);
    }
    return found.flat();
  }

  #readStep(
    addresses: readonly Address[],
    keepsUnreadable: boolean,
    filter: KeyFilter | undefined,
  ): Promise<readonly Address[]> {
    const { server, job } = this.call;
    let left = addresses.length;
    const mayHold: boolean[] = [];
    return new Promise((resolve) => {
      job.keys.getMany(addresses, (index, failure, object) => {
        mayHold[index] =
          failure === undefined ? hasVisibleValue(server, addresses[index], object, job.keys.nowMs()) : keepsUnreadable;
        if (filter && object && mayHold[index])
          mayHold[index] = filter(addresses[index], soleValue(object, COLLECTION));
        if (--left === 0) resolve(addresses.filter((_address, at) => mayHold[at]));
      });
    });
  }

  /** Asks the leaders. A key whose read fails is kept, so that its pop reports the error. */
  #nonEmpty(addresses: readonly Address[], size: FunctionCall): Promise<readonly Address[]> {
    if (addresses.length === 0) return Promise.resolve(addresses);
    const calls = addresses.map((address) => [address, size] as const);
    const isZero = (reply: Buffer | CommandError): boolean => Buffer.isBuffer(reply) && integerIn(reply) === 0;
    return new Promise((resolve) => {
      runProgram(
        this.call.connection.clusterSession,
        (keys) => callAll(keys, calls, 2, SHARED_READ),
        (sizes) => resolve(addresses.filter((_address, at) => sizes instanceof CommandError || !isZero(sizes[at]))),
      );
    });
  }
}
