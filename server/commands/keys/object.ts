/** `OBJECT`: how Redis would store a value. */

import type { CommandDone } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/version/codec.js';
import { highestCounter, newestKind, siblingValue, storedValue } from '../../../cluster/version/encoded.js';
import { LARGE } from '../../../cluster/version/kinds.js';
import { countsUses } from '../../admission/eviction.js';
import { encodeRequest } from '../../collections/key-function.js';
import { decodeSample, SAMPLE } from '../../collections/sample.js';
import type { StoredValue } from '../../rdb/stored-value.js';
import type { Server } from '../../server.js';
import { refusesKey } from '../arguments/key-argument.js';
import { parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse, runSubcommand } from '../command.js';
import { refusesFailure } from '../errors.js';
import { isCollection, readable, shownAt } from '../shown-sibling.js';
import { HELP_ROW } from '../subcommand-help.js';
import { getWhole } from '../whole-key.js';
import { encodingOf } from './encoding.js';

/** Redis has one shared object for each of these integers. */
const SHARED_INTEGERS = 10_000n;
const SHARED_REFERENCES = 2_147_483_647;
const NO_LFU =
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.';
const MS_A_SECOND = 1_000;

/** A value as a read shows it. */
export interface Shown extends StoredValue {
  /** When it was written, in µs since 1970. */
  readonly writtenUs: number;
  /** How many elements a collection has of which `value` has only some. */
  readonly count?: number;
}

/** Reads the key `call.args[2]`. If it exists, `answer` writes the reply or returns the text of an error. */
function look(answer: (call: Call, shown: Shown) => string | undefined): Handler {
  return (call) => {
    const { server, slot } = call;
    glance(call, (shown) => {
      if (shown === undefined) slot.out.nullBulk();
      const error = shown && answer(call, shown);
      if (error === undefined) slot.complete();
      else refuse(server, slot, error);
    });
  };
}

/** Reads the key `call.args[2]`, and of a large collection only some elements. Answers the client if that fails. */
export function glance(call: Call, done: (shown: Shown | undefined) => void): void {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[2])) return;
  const { session } = connection;
  const address = connection.addressOf(args[2]);
  const show = (failure: Failure | undefined, object: ObjectBytes | undefined): void => {
    if (!refusesFailure(server, slot, failure)) done(shownOf(server, address, readable(server, object)));
  };
  session.get(address, undefined, (_state, failure, object) => {
    if (failure !== undefined || object === undefined || newestKind(object) !== LARGE) return show(failure, object);
    if (shownAt(server, address, readable(server, object)) < 0) return done(undefined);
    const writtenUs = highestCounter(object);
    const answered: CommandDone = (failed, answer) => {
      if (refusesFailure(server, slot, failed)) return;
      const sample = answer && decodeSample(answer);
      // The key has become something else meanwhile.
      if (sample === undefined) getWhole(session, address, show);
      else done({ value: sample.collection, isCollection: true, writtenUs, count: sample.count });
    };
    session.command(address, encodeRequest([SAMPLE], 2), answered, { isNext: true, isShared: true });
  });
}

/** What a plain read of the key shows of this object. */
export function shownOf(server: Server, address: Address, object: ObjectBytes | undefined): Shown | undefined {
  const at = shownAt(server, address, object);
  if (object === undefined || at < 0) return undefined;
  const isOther = isCollection(object, at);
  const value = isOther ? storedValue(object, at) : siblingValue(object, at);
  return { value, isCollection: isOther, writtenUs: highestCounter(object) };
}

const encoding = look(({ server, slot }, shown) => {
  slot.out.bulkText(encodingOf(shown, server.config.foreign));
  return undefined;
});

/** As Redis counts them. */
export function referencesTo({ value, isCollection }: Shown): number {
  const number = isCollection ? undefined : parseInt64(value);
  const isShared = number !== undefined && number >= 0n && number < SHARED_INTEGERS;
  return isShared ? SHARED_REFERENCES : 1;
}

const refCount = look(({ slot }, shown) => {
  slot.out.integer(referencesTo(shown));
  return undefined;
});

/** Reads are not recorded, so this is the time since the last write. */
export function idleSeconds(server: Server, { writtenUs }: Shown): number {
  return Math.max(0, Math.floor(server.node.hybridClock.ageMs(writtenUs) / MS_A_SECOND));
}

const idleTime = look(({ server, slot }, shown) => {
  slot.out.integer(idleSeconds(server, shown));
  return undefined;
});

/** As far as this node knows. It may not have taken part in all reads. */
const frequency = look(({ server, slot, connection, args }) => {
  if (!countsUses(server.config)) return NO_LFU;
  slot.out.integer(server.node.replica.space.frequencyOf(connection.addressOf(args[2])));
  return undefined;
});

export const objectCommands: readonly CommandRow[] = [
  {
    name: 'object',
    complexity: 'Depends on subcommand.',
    summary: 'Tells how Redis would keep a value',
    subcommands: [
      { name: 'encoding', summary: 'As what Redis would keep the value', run: encoding },
      HELP_ROW,
      {
        name: 'freq',
        summary: 'How often a key was used, on a logarithmic scale. Needs an LFU `maxmemory-policy`',
        run: frequency,
      },
      { name: 'idletime', summary: 'For how many seconds a key has not been written', run: idleTime },
      { name: 'refcount', summary: 'How many references to a value Redis would count', run: refCount },
    ],
    run: runSubcommand,
  },
];
