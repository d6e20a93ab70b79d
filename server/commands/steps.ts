/**
 * Commands that ask for keys several times, one after the other. They are generators: each `yield` asks for something,
 * and gives its answer. In a transaction or a script all answers come at once, and so does the reply.
 */

import type { Work } from '../../cluster/collections/key-command.js';
import type { ClientPut, Keys } from '../../cluster/executor/keys.js';
import type { WantedKey } from '../../cluster/executor/locked-key.js';
import type { Failure } from '../../cluster/failure.js';
import type { Clock } from '../../cluster/ports/clock.js';
import { ofPart } from '../../cluster/quorum/outcome.js';
import type { Address } from '../../cluster/ring/address.js';
import type { Change } from '../../cluster/updates/change.js';
import type { ObjectBytes } from '../../cluster/version/codec.js';
import type { Written } from '../../cluster/version/encoded.js';
import type { VersionVector } from '../../cluster/version/object.js';
import { KEYS_A_BATCH } from '../admission/limits.js';
import { type Call, refuse } from './command.js';
import { refusesFailure } from './errors.js';
import { getWhole } from './whole-key.js';

/** How many steps of a command run before other clients have their turn, and for how long. */
const STEPS_A_TURN = 1_000;
const TURN_US_MAX = 3_000;
/** The first stretch is longer: a command that pauses may have to begin anew, alone. */
const FIRST_TURN_US_MAX = 10_000;

type Ask = (answer: (result: unknown) => void) => void;
export type Steps<T> = Generator<Ask, T, unknown>;

/**
 * Runs a command on several keys as one step. `answer` writes the reply, or returns the text of an error. It is called
 * once what the command has written has taken effect.
 */
export function inOneStep<T extends string | number | boolean>(
  { server, slot, connection }: Call,
  wanted: readonly WantedKey[],
  steps: (within: Keys) => Steps<T | Failure>,
  answer: (result: T) => string | undefined,
): void {
  let result: T | Failure | undefined;
  const run = (within: Keys, end: () => void): void => {
    const undo = within.savepoint();
    const ended = (last: T | Failure): void => {
      // What has failed on the way is undone. Whoever asks the cluster can't do that.
      if (typeof last === 'object') undo?.();
      result = typeof last === 'object' && undo === undefined ? ofPart(last) : last;
      end();
    };
    const goesOn = (): boolean => {
      const isAlone = within.runsAlone();
      if (!isAlone) end();
      return isAlone;
    };
    // Within a script all has to be answered at once.
    runSteps(steps(within), ended, connection.asksCluster ? { clock: server.clock, goesOn } : undefined);
  };
  connection.session.transact(wanted, run, (failure) => {
    const failed = failure ?? (typeof result === 'object' ? result : undefined);
    if (refusesFailure(server, slot, failed) || result === undefined || typeof result === 'object') return;
    const error = answer(result);
    if (error === undefined) slot.complete();
    else refuse(server, slot, error);
  });
}

/**
 * Calls `begin` when all earlier commands of the client are answered, and later ones wait. It asks by the session that the connection has now, which
 * may tell others of what it changes.
 */
export function beginAlone({ connection, slot }: Call, begin: () => void): void {
  const { session } = connection;
  connection.requests.runAlone(slot, () => askingBy(connection, session, begin));
}

/** Runs `begin` with that session: a command that has waited goes on with the one that it began with. */
export function askingBy(connection: Call['connection'], session: Keys, begin: () => void): void {
  const { session: now } = connection;
  connection.session = session;
  begin();
  connection.session = now;
}

/** After many steps, or a long one, others have their turn. */
interface Pauses {
  readonly clock: Clock;
  /** False: this has come to its end. */
  readonly goesOn: () => boolean;
}

/** Runs the steps. Without `pauses`, `done` is called during the call if all answers come at once. */
export function runSteps<T>(steps: Steps<T>, done: (result: T) => void, pauses?: Pauses): void {
  let turnUs = FIRST_TURN_US_MAX;
  const goOn = (given: unknown): void => {
    const untilUs = pauses === undefined ? Number.POSITIVE_INFINITY : pauses.clock.monotonicUs() + turnUs;
    let next = steps.next(given);
    for (let count = 1; next.done !== true; count++) {
      let isAsking = true;
      let hasCome = false;
      let result: unknown;
      next.value((answer) => {
        hasCome = true;
        result = answer;
        if (!isAsking) goOn(answer);
      });
      isAsking = false;
      if (!hasCome) return;
      if (pauses !== undefined && (count >= STEPS_A_TURN || pauses.clock.monotonicUs() >= untilUs)) {
        turnUs = TURN_US_MAX;
        if (pauses.goesOn()) setImmediate(() => goOn(result));
        return;
      }
      next = steps.next(result);
    }
    done(next.value);
  };
  goOn(undefined);
}

export function* workStep<T>(work: Work<T>): Steps<T> {
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
    yield (answer) => answer(undefined);
  }
}

interface Read {
  readonly failure: Failure | undefined;
  /** A copy, or undefined if nothing is there. */
  readonly object: ObjectBytes | undefined;
}

export function* getStep(keys: Keys, address: Address): Steps<Read> {
  const read = yield (answer) =>
    getWhole(keys, address, (failure, object) =>
      answer({ failure, object: object && Buffer.from(object) } satisfies Read),
    );
  return read as Read;
}

/** Without the elements of large collections. */
const getHead: typeof getWhole = (keys, address, done) =>
  keys.get(address, undefined, (_state, failure, object) => done(failure, object));

/** As `getStep`, without the elements of a large collection. */
export function* headStep(keys: Keys, address: Address): Steps<Read> {
  const read = yield (answer) =>
    getHead(keys, address, (failure, object) =>
      answer({ failure, object: object && Buffer.from(object) } satisfies Read),
    );
  return read as Read;
}

/** Reads many keys, some at a time. `take` may use each object only during the call, and returns whether to go on. */
export function* getEach(
  keys: Keys,
  addresses: readonly Address[],
  take: (address: Address, object: ObjectBytes | undefined) => boolean,
  read = getHead,
): Steps<Failure | undefined> {
  let failed: Failure | undefined;
  let goesOn = true;
  // A transaction answers at once, and begins anew with the keys that it lacks: it should hear of all.
  const size = keys.missing === undefined ? KEYS_A_BATCH : addresses.length;
  for (let at = 0; at < addresses.length && goesOn && failed === undefined; at += size) {
    const batch = addresses.slice(at, at + size);
    yield (answer) => {
      let missing = batch.length;
      for (const address of batch) {
        read(keys, address, (failure, object) => {
          failed ??= failure;
          if (failure === undefined) goesOn = take(address, object) && goesOn;
          if (--missing === 0) answer(undefined);
        });
      }
    };
  }
  return failed;
}

/** Writes many keys at once. */
export function* putAll(keys: Keys, rows: readonly ClientPut[]): Steps<Failure | undefined> {
  return (yield (answer) => keys.putTogether(rows, answer)) as Failure | undefined;
}

export function* putStep(
  keys: Keys,
  address: Address,
  context: VersionVector | undefined,
  written: Written,
): Steps<Failure | undefined> {
  const failure = yield (answer) => keys.put(address, context, written, undefined, (_state, failed) => answer(failed));
  return failure as Failure | undefined;
}

interface Changed {
  readonly failure: Failure | undefined;
  /** Whether the change took effect. */
  readonly applied: boolean;
  /** The old value, or what the change has computed. */
  readonly answer: Buffer | undefined;
}

export function* modifyStep(keys: Keys, address: Address, change: Change): Steps<Changed> {
  const changed = yield (answer) =>
    keys.modify(address, change, undefined, (_state, failure, applied, previous) =>
      answer({ failure, applied, answer: previous } satisfies Changed),
    );
  return changed as Changed;
}
