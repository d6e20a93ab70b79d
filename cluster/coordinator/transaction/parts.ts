/** Which leads a transaction asks for its keys, and what it tells them. */
import type { Failure } from '../../failure.js';
import type { Target } from '../../placement/target.js';
import type { Stamp } from '../../wire/forward-stamp.js';
import type { Peer } from '../../wire/peer.js';
import { isPrimary, leadOf } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import { nobody } from './refusals.js';
import type { WantedKey } from './taken.js';

/** The keys of one lead. */
export interface Part {
  readonly lead: Target;
  readonly wanted: WantedKey[];
}

/** The keys by lead. Fails if a key has no reachable lead. */
export function byLead(node: Coordination, wanted: readonly WantedKey[]): Part[] | Failure {
  const parts = new Map<Target, WantedKey[]>();
  for (const one of wanted) {
    const lead = leadOf(node, one.address);
    if (lead === undefined) return nobody(node, one);
    const known = parts.get(lead);
    const rows = whereRowsAre(node, one, lead);
    const isStrict = node.strict.covers(one.address);
    const key = { address: one.address, reads: one.reads || isStrict, rows, isStrict };
    if (known === undefined) parts.set(lead, [key]);
    else known.push(key);
  }
  return [...parts].map(([lead, keys]) => ({ lead, wanted: keys }));
}

/** See `WantedKey.rows`. */
function whereRowsAre(node: Coordination, { address }: WantedKey, { peer }: Target): WantedKey['rows'] {
  if (isPrimary(node, address)) return 'own';
  return peer === undefined ? undefined : 'asked';
}

/** What this node holds of these keys: where a lead holds the same, two replicas are read. */
export function heldOf(
  { forwarding, leads, replica, world }: Coordination,
  peer: Peer,
  wanted: readonly WantedKey[],
): { readonly stamp?: Stamp; readonly wanted: readonly WantedKey[] } {
  // Who passes it on has a clock of its own.
  const isKnown = leads.via(peer.id) === undefined && leads.areAllWhole;
  if (!isKnown || wanted[0].isStrict === true) return { wanted };
  const atUs = world.clock.monotonicUs();
  const { process, withinMs } = forwarding;
  const held = wanted.map((each) => {
    const { address, reads } = each;
    const object = reads && replica.serves(address.partition) ? replica.peek(address) : undefined;
    if (object === undefined) return each;
    const fingerprint = object === null ? 0 : replica.fingerprint(address, object);
    return { address, reads, rows: each.rows, isStrict: each.isStrict === true, held: { fingerprint, atUs } };
  });
  return { stamp: { process, sentUs: atUs, withinMs }, wanted: held };
}
