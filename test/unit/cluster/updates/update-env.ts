import type { UpdateEnv } from '../../../../cluster/updates/update-kind.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { type Dot, NEVER_WRITTEN } from '../../../../cluster/versioning/object.js';

interface Circumstances {
  readonly newestDecides?: boolean;
  readonly absentOrigin?: Dot | undefined;
  readonly nextDot?: () => Dot;
}

/** The environment of an update at a node whose writes may all be concurrent with others. */
export function updateEnv(nowMs: number, given: Circumstances = {}): UpdateEnv {
  const { newestDecides = true, nextDot = () => ({ actor: 'f'.repeat(16) as ActorId, counter: nowMs * 1000 }) } = given;
  const key = {
    absentOrigin: 'absentOrigin' in given ? given.absentOrigin : NEVER_WRITTEN,
    reapedBefore: undefined,
    isManyRows: false,
    hiddenRows: { clock: new Map(), isAwaiting: false },
  };
  const revise = () => ({ dot: nextDot(), nowMs, key, settled: 0, prunable: 0, renewable: 0, aheadMs: 0 });
  return { nowMs, newestDecides, revise, hasSeen: () => false };
}
