import type { Server } from '../server.js';
import type { InfoField, InfoSection } from './info-section.js';

const MS_PER_S = 1000;

/** One line per peer. `since` is a Unix time. Commas are removed from `reason`. */
function peerFields({ node, clock }: Server): InfoField[] {
  const nowMs = clock.nowMs();
  const fields: InfoField[] = [];
  for (const member of node.membership.members()) {
    const peer = node.peers.get(member.id);
    if (peer === undefined) continue;
    const { reachable, sinceMs, changes, reason } = peer.view();
    const lastSeenAgoMs = peer.silenceMs();
    const values = [
      `id=${member.id}`,
      `host=${member.host}`,
      `port=${member.port}`,
      `zone=${member.zone}`,
      `state=${reachable ? 'reachable' : 'unreachable'}`,
      `since=${Math.trunc(sinceMs / MS_PER_S)}`,
      `for=${Math.max(0, Math.trunc((nowMs - sinceMs) / MS_PER_S))}`,
      `heard_ms_ago=${lastSeenAgoMs ?? -1}`,
      `changes=${changes}`,
      `p99_usec=${peer.p99Us()}`,
      `outstanding=${peer.outstanding()}`,
      `reason=${reason.replaceAll(/[,\r\n]/g, ' ')}`,
      `clock_ahead_ms=${node.clock.aheadMs(member.id) ?? ''}`,
    ];
    fields.push([`peer${fields.length}`, values.join(',')]);
  }
  return fields;
}

export const peersSection: InfoSection = { name: 'peers', isDefault: true, fields: peerFields };
