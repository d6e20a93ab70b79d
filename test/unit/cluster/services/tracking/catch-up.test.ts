import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import type { PeerSet } from '../../../../../cluster/membership/peers.js';
import type { Timers } from '../../../../../cluster/ports/timers.js';
import { Tracking } from '../../../../../cluster/services/tracking/tracking.js';
import { WrittenKeys } from '../../../../../cluster/services/tracking/written-keys.js';
import type { Peer, ReplyHandler } from '../../../../../cluster/wire/peer.js';
import type { ClientConnection } from '../../../../../server/net/connection/connection.js';
import type { RedirectSender } from '../../../../../server/notifications/tracking/redirect-sender.js';
import { TrackedClients } from '../../../../../server/notifications/tracking/tracked-clients.js';
import type { CommandTable } from '../../../../../server/protocol/catalog/command-table.js';

const BCAST = { redirect: 0, isBroadcast: true, isOptIn: false, isOptOut: false, isNoLoop: false };

test('a repeated CLIENT TRACKING ON BCAST waits for the notifications of a slow node', async (t) => {
  const writtenKeys = new WrittenKeys();
  const queries: ReplyHandler[] = [];
  const peer = { reachable: () => true, query: (handler: ReplyHandler) => queries.push(handler) } as unknown as Peer;
  const respond = (): void => queries.shift()?.forwardReplied(peer, writtenKeys.take());
  const peers = { values: () => [peer], onAdded: () => undefined, onRemoved: () => undefined } as unknown as PeerSet;
  const timers = { every: () => ({ stop: () => undefined }), endOfTick: queueMicrotask } as unknown as Timers;
  const clients = new TrackedClients({
    timers,
    writes: new Tracking(timers, { onKeyWritten: () => undefined }, peers),
    clients: { byId: () => undefined },
    redirects: {} as RedirectSender,
    commands: {} as CommandTable,
    keysMax: () => 0,
    commitNow: () => undefined,
  });
  const events: string[] = [];
  const replies = { push: (bytes: Buffer) => events.push(bytes.includes('written') ? 'notified' : 'other') };
  const client = { resp: 3, outstanding: 0, replies } as unknown as ClientConnection;
  const first = clients.begin(client, BCAST, []);
  respond();
  await first;

  writtenKeys.add('written', 1);
  const barrier = clients.begin(client, BCAST, []).then(() => events.push('barrier'));
  await setImmediate();
  t.deepEqual(events, []);
  respond();
  await barrier;
  t.deepEqual(events, ['notified', 'barrier']);
});
