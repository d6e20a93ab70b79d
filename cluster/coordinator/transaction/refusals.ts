/** Why a transaction does not begin to write. */
import type { Failure } from '../../failure.js';
import { countReachable } from '../../placement/target.js';
import type { Address } from '../../ring/address.js';
import { FRAME_OVERHEAD_BYTES_MAX, frameBytesMax } from '../../wire/limits.js';
import type { Coordination } from '../coordination.js';
import type { ChangedKey, WantedKey } from './taken.js';

/** Why one of these can't be written now. `areInReach`: it is known that all their replicas are. */
export function refusalOf(
  node: Coordination,
  changed: readonly ChangedKey[],
  areInReach: boolean,
): Failure | undefined {
  for (const each of changed) {
    const refused = areInReach ? undefined : unreachable(node, each.address);
    const failure = refused ?? tooLong(node, each);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/** Why the key can't be written now, as far as this node knows. */
function unreachable({ keyspaces, routes }: Coordination, address: Address): Failure | undefined {
  const { n, w, sloppy } = keyspaces.ofRow(address);
  const { targets, n: primaries } = routes.placement(address.partition, n);
  const needed = Math.min(w, primaries);
  const answered = countReachable(targets, 0, sloppy ? targets.length : primaries);
  return answered < needed ? { code: 'WriteQuorumNotMet', answered, needed, attempted: false } : undefined;
}

/** For a key without a lead. */
export function nobody({ keyspaces }: Coordination, { address }: WantedKey): Failure {
  const { w } = keyspaces.ofRow(address);
  return { code: 'WriteQuorumNotMet', answered: 0, needed: w, attempted: false };
}

/** Why an object can't be written: no other node could get it. */
function tooLong({ valueBytesMax }: Coordination, { address, object }: ChangedKey): Failure | undefined {
  const mostBytes = frameBytesMax(valueBytesMax) - FRAME_OVERHEAD_BYTES_MAX;
  if (address.key.length + object.length <= mostBytes) return undefined;
  const reason = `it would write ${object.length} bytes in place of another value, and ${mostBytes} are possible: delete that first`;
  return { code: 'Refused', reason };
}
