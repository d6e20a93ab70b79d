/** Finds the version that a `NOLOOP` client's `SET` has written, at whichever node it ran. */
import type { Tracking } from '../../../cluster/services/tracking/tracking.js';
import { type ObjectBytes, siblingsIn, type Written } from '../../../cluster/versioning/codec.js';
import { versionFingerprint } from '../../../cluster/versioning/encoded.js';
import type { Tracker } from '../../net/connection/tracker.js';

/** Call the result once, with the key's object after the write, or undefined if the write has failed. */
export function beginOwnWrite(
  tracking: Pick<Tracking, 'hold'>,
  tracker: Tracker,
  name: string,
  written: Pick<Written, 'value' | 'expiryMs'>,
): (object: ObjectBytes | undefined) => void {
  // The replicas' reports could otherwise arrive before the version is known.
  const release = tracking.hold(name);
  return (object) => {
    if (object !== undefined && holdsOnly(object, written)) tracker.recordOwnWrite(name, versionFingerprint(object));
    release?.();
  };
}

/** The writes of other clients may share the version, if they ran in the same batch or were concurrent. */
function holdsOnly(object: ObjectBytes, { value, expiryMs }: Pick<Written, 'value' | 'expiryMs'>): boolean {
  const [sibling, ...others] = siblingsIn(object);
  if (sibling === undefined || others.length > 0 || sibling.tombstone || sibling.kind !== undefined) return false;
  return (sibling.expiryMs === 0) === (expiryMs === 0) && sibling.value.equals(value);
}
