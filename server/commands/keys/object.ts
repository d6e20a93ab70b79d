/** `OBJECT`: how Redis would store a value. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { decodeSample, SAMPLE } from '../../datatypes/sample.js';
import { isLfuPolicy } from '../../net/admission/eviction.js';
import { keyAt } from '../arguments/key-argument.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail } from '../command-error.js';
import { inspect, readComplete, readMerged } from '../key-access.js';
import { type VisibleValue, visibleValueOf } from '../merged-key.js';
import { runDirectly, type Steps } from '../program.js';
import type { Reply } from '../reply.js';
import type { Server } from '../server.js';
import { HELP_ROW } from '../subcommand-help.js';
import { encodingOf } from './object-encoding.js';

const NO_LFU =
  'ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.';
const MS_PER_SECOND = 1_000;

/** A handler that describes the key `call.args[2]`, or replies null if it is missing. */
export function describeHandler(reply: (call: Call, shown: VisibleValue) => Reply): Handler {
  return (call) =>
    runDirectly(call, function* (keys) {
      const shown = yield* readSample(call.server, keys, keyAt(call, 2));
      return shown && reply(call, shown);
    });
}

/** Reads a key, but only some elements of a large collection. */
function* readSample(server: Server, keys: Keys, address: Address): Steps<VisibleValue | undefined> {
  const key = yield* readMerged(server, keys, address);
  if (!key.isLarge) return visibleValueOf(key);
  const sample = decodeSample(yield* inspect(keys, address, [SAMPLE]));
  // The key was replaced between the two reads.
  if (sample === undefined) return visibleValueOf(yield* readComplete(server, keys, address));
  const shown = visibleValueOf(key.withElements(sample.collection));
  return shown && { ...shown, count: sample.count };
}

const encoding = describeHandler(({ server, args }, shown) => encodingOf(args[2], shown, server.config.foreign));

/** Redis does not share values between keys. */
const refCount = describeHandler(() => 1);

/** Reads are not recorded, so this is the time since the last write. */
export function idleSeconds(server: Server, { writtenUs }: VisibleValue): number {
  return Math.max(0, Math.floor(server.node.hybridClock.wallAgeMs(writtenUs) / MS_PER_SECOND));
}

const idleTime = describeHandler(({ server }, shown) => idleSeconds(server, shown));

/** A local estimate: this node may not have served every read of the key. */
const frequency = describeHandler(({ server, job, args }) => {
  if (!isLfuPolicy(server.config)) fail(NO_LFU);
  return server.node.replica.space.frequencyOf(job.addressOf(args[2]));
});

export const objectCommands: readonly CommandRow[] = [
  {
    name: 'object',
    complexity: 'See each subcommand',
    summary: 'Inspect how a key is stored and used',
    subcommands: [
      { name: 'encoding', summary: 'Returns the encoding that Redis would use for the value', run: encoding },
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
