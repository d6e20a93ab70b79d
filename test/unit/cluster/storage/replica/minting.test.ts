import test from 'ava';
import { fillTrailer, trailerOf } from '../../../../../cluster/storage/cache/record.js';
import { LOG, RECORD_TRAILER_BYTES } from '../../../../../cluster/storage/replica/replica.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { foreignObject, OpenedReplica, partitionOfKey } from './opened-replica.js';

const REMOTE_ACTOR = 'ff00000000000001';

function hex(bytes: Buffer): string {
  return bytes.toString('hex');
}

test('a record trailer from this incarnation is kept, and any other is replaced by the current actor', (t) => {
  const current = Buffer.from('aabbccddeeff0005', 'hex');
  const record = Buffer.alloc(20);
  const withTrailer = (actor: string) => Buffer.concat([Buffer.alloc(3), Buffer.from(actor, 'hex')]);
  fillTrailer(record, undefined, current);
  t.is(hex(trailerOf(record)), 'aabbccddeeff0005');
  fillTrailer(record, withTrailer('aabbccddeeff0002'), current);
  t.is(hex(trailerOf(record)), 'aabbccddeeff0002', 'held since an earlier epoch of this incarnation');
  for (const other of ['00bbccddeeff0002', 'aabbccddeefe0002', 'aabbccddee000005']) {
    fillTrailer(record, withTrailer(other), current);
    t.is(hex(trailerOf(record)), 'aabbccddeeff0005');
  }
});

test('new dots of a key use the actor that has held it continuously', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  const { actor } = first.identity;
  t.is(first.replica.mintingActor(null), first.identity.actorBytes);
  t.is(first.putKnown('k', 'v').actor, actor);
  first.merge('merged', foreignObject(REMOTE_ACTOR, 1, 'v'));
  const merged = first.peek('merged') ?? Buffer.alloc(8);
  t.is(hex(merged.subarray(-RECORD_TRAILER_BYTES)), actor, 'held from the merge on');

  const second = await OpenedReplica.openWarm(world, { disk: await first.stop() });
  t.not(second.identity.actor, actor);
  t.is(second.putKnown('k', 'x').actor, second.identity.actor, 'the data directory may be an older copy');
  second.merge('merged', foreignObject(REMOTE_ACTOR, 2, 'w'), LOG);
  t.is(hex((second.peek('merged') ?? Buffer.alloc(8)).subarray(-RECORD_TRAILER_BYTES)), second.identity.actor);
});

test('a trailer from an earlier epoch of this incarnation determines the minting actor', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const earlier = Buffer.from(opened.identity.actorBytes);
  earlier.writeUInt16BE(0xfffe, 6);
  const record = Buffer.concat([foreignObject(REMOTE_ACTOR, 1, 'v'), earlier]);
  t.is(hex(opened.replica.mintingActor(record)), hex(earlier));
});

test('renewActor changes the actor of the given keys only', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  const { actor } = first.putKnown('k', 'v');
  first.putKnown('other', 'v');
  first.replica.renewActor(['k', 'missing'].map((key) => addressAt(partitionOfKey(key), 0, key)));
  const renewed = first.identity.actor;
  t.not(renewed, actor);
  t.is(hex((first.peek('k') ?? Buffer.alloc(8)).subarray(-RECORD_TRAILER_BYTES)), renewed);
  t.is(first.putKnown('k', 'w').actor, renewed);
  t.is(first.putKnown('missing', 'w').actor, renewed);
  t.is(first.putKnown('other', 'w').actor, actor);
});
