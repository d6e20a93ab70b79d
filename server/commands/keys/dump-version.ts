/** `DUMP key VERSION n`: everything that is stored under a key, from one read, for a reader of that RDB version. */
import type { Address } from '../../../cluster/ring/address.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/version/codec.js';
import { foldSiblings } from '../../../cluster/version/folded.js';
import { isLive, type Sibling } from '../../../cluster/version/object.js';
import { decodeVersioned, type VersionedKey } from '../../collections/dumped-key.js';
import { versionedValue } from '../../rdb/stored-value.js';
import type { Server } from '../../server.js';
import type { Call } from '../command.js';
import { refusesFailure } from '../errors.js';
import { keepsSiblings, readable, shownAt, shownExpiryMs } from '../shown-sibling.js';
import { getLarge, getWhole } from '../whole-key.js';
import { shownOf } from './object.js';

/** Replies null, or `[payload, expiry, [loss, …], [sibling, expiry, …]]`. Expiries are absolute, in ms; 0: never. */
export function dumpVersion(call: Call, address: Address, version: number): void {
  const { server, slot, connection } = call;
  const { session } = connection;
  getLarge(session, address, `dump-${version}`, (failure, held, answer) => {
    if (refusesFailure(server, slot, failure)) return;
    const large = answer && decodeVersioned(answer);
    if (answer === undefined || large !== undefined) return reply(call, address, version, held, large);
    // The key's leader runs an earlier release, which knows only the format of Redis 7.0.
    getWhole(session, address, (failed, whole) => {
      if (!refusesFailure(server, slot, failed)) reply(call, address, version, whole, undefined);
    });
  });
}

function reply(
  { server, slot }: Call,
  address: Address,
  version: number,
  held: ObjectBytes | undefined,
  large: VersionedKey | undefined,
): void {
  const { out } = slot;
  const object = readable(server, held);
  const stored = shownOf(server, address, object);
  const at = shownAt(server, address, object);
  server.statistics.countLookup(at >= 0);
  if (object === undefined || stored === undefined || at < 0) {
    out.nullBulk();
    slot.complete();
    return;
  }
  const { payload, losses } = large ?? versionedValue(stored, version, server.clock.nowMs());
  const siblings = stored.isCollection ? [] : olderSiblings(server, object);
  // Elsewhere only the newest value counts, so a Redis that lacks the others gives the same replies.
  const lost = siblings.length > 0 && keepsSiblings(server, address) ? [...losses, 'siblings'] : losses;
  slot.readBytes = payload.length;
  out.array(4);
  out.bulk(payload);
  out.integer(shownExpiryMs(object, at));
  out.array(lost.length);
  for (const loss of lost) out.bulkText(loss);
  out.array(2 * siblings.length);
  for (const { value, expiryMs } of siblings) {
    out.bulk(value);
    out.integer(expiryMs);
  }
  slot.complete();
}

/** The live strings besides the newest, newest first. */
function olderSiblings(server: Server, object: ObjectBytes): readonly Sibling[] {
  const nowMs = server.clock.nowMs();
  const live = foldSiblings(decodeObject(object).siblings, nowMs).filter((sibling) => isLive(sibling, nowMs));
  return live.slice(1).filter(({ kind }) => kind === undefined);
}
