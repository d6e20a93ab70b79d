/**
 * Locks any number of keys in steps of bounded size, between which both this node and the leaders serve other requests.
 */

import { addTo } from '../bytes/add-to.js';
import { chunksByBytes } from '../bytes/chunks.js';
import { sorted } from '../collections/sorted.js';
import type { Failure } from '../failure.js';
import { leaderOf } from '../quorum/key-placement.js';
import type { Batch } from './batch.js';
import { LOCK_WAIT_MS_MAX } from './limits.js';
import { byName, LEADER_GONE, type WantedKey } from './locked-key.js';
import { inSteps, Pacer } from './steps.js';

/** Like `Batch.lock`. The keys must be distinct. Strict keys are few, and are always locked together. */
export function lockKeys(
  batch: Batch,
  wanted: readonly WantedKey[],
  mode: 'wait' | 'try',
): Promise<Failure | undefined> {
  const { quorum, strict } = batch.deps;
  if (wanted.length <= quorum.thresholds.keysPerStep || strict.covers(wanted[0].address))
    return mode === 'try' ? batch.lock(wanted, mode) : batch.whileRenewing(batch.lock(wanted, mode, LOCK_WAIT_MS_MAX));
  quorum.paths['locks taken in steps']++;
  return batch.whileRenewing(mode === 'try' ? lockEach(batch, wanted, undefined) : lockInOrder(batch, wanted));
}

/** Keeps the global order of leaders and names across the steps. */
async function lockInOrder(batch: Batch, wanted: readonly WantedKey[]): Promise<Failure | undefined> {
  const { quorum } = batch.deps;
  const parts = new Map<string, WantedKey[]>();
  for await (const step of inSteps(quorum, wanted)) for (const key of step) addTo(parts, leaderIdOf(batch, key), key);
  for (const [id, part] of [...parts].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const failure = await lockEach(batch, await new Pacer(quorum).run(sorted(part, byName)), id);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/** Waits for the locks at the leader `waitsAt`, or only tries them if that is undefined. */
async function lockEach(
  batch: Batch,
  wanted: readonly WantedKey[],
  waitsAt: string | undefined,
): Promise<Failure | undefined> {
  const { quorum } = batch.deps;
  const { batchBytesMax, keysPerStep } = quorum.thresholds;
  const pacer = new Pacer(quorum);
  for (const step of chunksByBytes(wanted, ({ address }) => address.key.length, batchBytesMax, keysPerStep)) {
    const hasMoved = waitsAt !== undefined && step.some((key) => leaderIdOf(batch, key) !== waitsAt);
    if (hasMoved || batch.locks.isEnded) return LEADER_GONE;
    const failure = await batch.lock(step, waitsAt === undefined ? 'try' : 'wait', LOCK_WAIT_MS_MAX);
    if (failure !== undefined) return failure;
    await pacer.pauseIfDue();
  }
  return undefined;
}

function leaderIdOf({ deps }: Batch, { address }: WantedKey): string {
  return leaderOf(deps.quorum, address)?.id ?? '';
}
