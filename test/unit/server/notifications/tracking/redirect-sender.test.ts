import test from 'ava';
import type { Timers } from '../../../../../cluster/ports/timers.js';
import type { Peer } from '../../../../../cluster/wire/peer.js';
import { QUEUED_BYTES_MAX } from '../../../../../server/net/cluster-clients/limits.js';
import type { PeerClients } from '../../../../../server/net/cluster-clients/peer-clients.js';
import { RedirectSender } from '../../../../../server/notifications/tracking/redirect-sender.js';

test('too many queued invalidations become one for all keys', async (t) => {
  const requests: unknown[] = [];
  const timers = { every: () => ({ stop: () => undefined }) } as unknown as Timers;
  const peerClients = { call: async (...args: unknown[]) => requests.push(args[2]) && [] } as unknown as PeerClients;
  const sender = new RedirectSender(timers, peerClients, () => 9);
  const peer = {} as Peer;
  for (const target of [1, 2, 3]) sender.add(target, peer);
  sender.send(1, ['short']);
  sender.send(2, ['x'.repeat(QUEUED_BYTES_MAX)]);
  await sender.flush(1);
  t.deepEqual(requests, [
    {
      stream: 9,
      isFirst: true,
      byTarget: new Map([
        [1, [undefined]],
        [2, [undefined]],
        [3, []],
      ]),
    },
  ]);
});

test('a target that joins a stream after its node has restarted gets a new stream', async (t) => {
  const timers = { every: () => ({ stop: () => undefined }) } as unknown as Timers;
  const known = new Set<number>();
  const delivered: unknown[] = [];
  const call = async (_peer: Peer, _call: unknown, request: { stream: number; isFirst: boolean; byTarget: object }) => {
    if (request.isFirst) known.add(request.stream);
    return known.has(request.stream) ? delivered.push(request.byTarget) && [] : undefined;
  };
  let streams = 0;
  const sender = new RedirectSender(timers, { call } as unknown as PeerClients, () => ++streams);
  const broken: unknown[] = [];
  sender.onBroken = (targets, cause) => broken.push([[...targets], cause]);
  const peer = {} as Peer;
  sender.add(1, peer);
  await sender.flush(1);
  known.clear();
  sender.add(2, peer);
  await sender.flush(2);
  t.deepEqual(broken, [[[1], 'failed']]);
  t.deepEqual(delivered, [new Map([[1, []]]), new Map([[2, []]])]);
  t.deepEqual([sender.send(1, ['key']), sender.send(2, ['key'])], [false, true]);
});

test('a target that moves to a new stream gets the invalidations of the failed one', async (t) => {
  const timers = { every: () => ({ stop: () => undefined }) } as unknown as Timers;
  const delivered: unknown[] = [];
  const call = async (_peer: Peer, _call: unknown, { isFirst, byTarget }: { isFirst: boolean; byTarget: object }) => {
    if (isFirst) return delivered.push(byTarget) && [];
    sender.send(2, ['queued']);
    return undefined;
  };
  const sender = new RedirectSender(timers, { call } as unknown as PeerClients, () => delivered.length);
  const peer = {} as Peer;
  sender.add(1, peer);
  await sender.flush(1);
  sender.add(2, peer);
  sender.send(2, ['sent']);
  await sender.flush(2);
  t.deepEqual(delivered.at(-1), new Map([[2, [['sent'], ['queued']]]]));
});
