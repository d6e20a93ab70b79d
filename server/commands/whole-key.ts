import { TOO_MANY } from '../../cluster/collections/row-loader.js';
import type { CommandDone, Keys, LongRead } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../../cluster/version/codec.js';
import { newestKind } from '../../cluster/version/encoded.js';
import { COLLECTION, LARGE } from '../../cluster/version/kinds.js';
import { ALL_ELEMENTS, encodeRequest } from '../collections/key-function.js';

/** `-`. Collections begin with 0. */
const ERROR_REPLY = 45;
const READ: LongRead = { isNext: true, isShared: true };
/** A step of a transaction may not hold up its node for so long that others take it for dead. */
const STEP_BYTES_MAX = 16 * 1024 * 1024;
const TOO_LONG: Failure = {
  code: 'Refused',
  reason: `a collection is longer than ${STEP_BYTES_MAX} bytes, too long to be read in one step`,
};

/**
 * Reads a key. A large collection comes with all its elements, as if it were small. `done` may be called during this call, and the object
 * is good for that turn.
 */
export function getWhole(
  keys: Keys,
  address: Address,
  done: (failure: Failure | undefined, object: ObjectBytes | undefined) => void,
): void {
  getLarge(keys, address, 'value', (failure, object, value) => {
    if (object === undefined || value === undefined) return done(failure, object);
    const { clock, siblings } = decodeObject(object);
    const whole = siblings.slice(0, 1).map((newest) => ({ ...newest, kind: COLLECTION, value }));
    done(undefined, encodeObject({ clock, siblings: whole }));
  });
}

/** As `getWhole`. Of a large collection `done` gets the head, and what the node that has it open answers to `ALL_ELEMENTS`. */
export function getLarge(
  keys: Keys,
  address: Address,
  form: 'value' | 'dump' | `dump-${number}`,
  done: (failure: Failure | undefined, object: ObjectBytes | undefined, answer?: Buffer) => void,
): void {
  keys.get(address, undefined, (_state, failure, object) => {
    if (failure !== undefined || object === undefined || newestKind(object) !== LARGE) {
      done(failure, object);
      return;
    }
    const head = Buffer.from(object);
    const isStep = keys.missing !== undefined;
    const answered: CommandDone = (failed, answer) => {
      if (answer?.[0] === ERROR_REPLY) done(TOO_MANY, undefined);
      // Outside a transaction the key may have gone meanwhile.
      else if (answer?.length === 0) done(isStep ? TOO_LONG : undefined, undefined);
      else if (failed !== undefined || answer === undefined) done(failed, undefined);
      else done(undefined, head, answer);
    };
    const words = [
      ALL_ELEMENTS,
      `${isStep ? STEP_BYTES_MAX : Number.POSITIVE_INFINITY}`,
      ...(form === 'value' ? [] : [form]),
    ];
    const request = encodeRequest(
      words.map((word) => Buffer.from(word)),
      2,
    );
    keys.command(address, request, answered, READ);
  });
}
