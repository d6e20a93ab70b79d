/**
 * A leader's checks before it grants strict keys to a transaction: it has an epoch, no earlier write to the keys is in
 * doubt, and its local replica has every committed write.
 */

import { addTo } from '../bytes/add-to.js';
import { chunksOf } from '../bytes/chunks.js';
import { encode } from '../bytes/codecs.js';
import { mayHaveRows } from '../collections/key-state.js';
import { hideByLocalHeader } from '../collections/replica-sync.js';
import { loadRows, storeFailure } from '../collections/row-source.js';
import type { StrictGrant } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { highestCounter } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import { Agreements, type EpochConfig, idsOf, isMajority, type StrictGroup } from './epoch-config.js';
import type { Epochs, OwnEpoch } from './epochs.js';
import { MAJORITY_WAIT_MS, READS_PER_STEP, RETRY_MS } from './limits.js';
import { mergeRows } from './local-rows.js';
import type { ByGroup, KeyRequest } from './queries.js';
import { groupOf, leaderOfGroup, noMajority, type StrictNode } from './strict-node.js';

const IN_DOUBT: Failure = {
  code: 'Unavailable',
  reason: 'an earlier transaction on the key waits for a majority of the voters of its other keys',
};

/** Resolves to undefined if another node is the leader of any of the keys. Never rejects. */
export async function grantKeys(
  node: StrictNode,
  epochs: Epochs,
  addresses: readonly Address[],
): Promise<StrictGrant | Failure | undefined> {
  const { clock } = node.world;
  const isLate = (sinceUs: number): boolean => clock.monotonicUs() - sinceUs > MAJORITY_WAIT_MS * 1000;
  const beganUs = clock.monotonicUs();
  const groups = [...new Set(addresses.map((address) => groupOf(node, address)))];
  do {
    if (groups.some((group) => leaderOfGroup(node, group) !== node.self)) return undefined;
    if (groups.some((group) => !epochs.own.has(group))) await epochs.begin(groups);
    const lacking = groups.find((group) => !epochs.own.has(group));
    const granted = lacking === undefined ? await grantInEpoch(node, epochs, addresses) : noMajority(lacking);
    if (!('code' in granted) || granted.code !== 'Unavailable') return granted;
    if (isLate(Math.min(beganUs, (lacking && epochs.failing.get(lacking)) ?? beganUs))) return granted;
  } while (await node.pause.sleep(RETRY_MS));
  return undefined;
}

async function grantInEpoch(
  node: StrictNode,
  epochs: Epochs,
  addresses: readonly Address[],
): Promise<StrictGrant | Failure> {
  const databases = node.databases.stamp;
  const own = new Map<StrictGroup, OwnEpoch>();
  const unread: Address[] = [];
  for (const address of addresses) {
    const group = groupOf(node, address);
    const epoch = epochs.own.get(group);
    if (epoch === undefined) return noMajority(group);
    if (epochs.isInDoubt(epoch, address)) return IN_DOUBT;
    if (!epochs.isWrittenInEpoch(epoch, node.replica.peek(address))) unread.push(address);
    own.set(group, epoch);
  }
  const config = new Map(Array.from(own, ([group, epoch]) => [group, epoch.config]));
  for (const batch of chunksOf(unread, READS_PER_STEP)) {
    const failure = await readMajority(node, config, batch);
    if (failure !== undefined) return failure;
  }
  return {
    epochConfig: encode(node.queries.given, { databases, config }),
    isFlushed: () => databases !== node.databases.stamp,
    markLost() {
      for (const [group, { epoch }] of config) epochs.end(group, epoch);
    },
  };
}

/** Reads the keys from a majority of voters and merges the results into the local replica. */
async function readMajority(
  node: StrictNode,
  config: ByGroup<EpochConfig>,
  addresses: readonly Address[],
): Promise<Failure | undefined> {
  const { rpc, hybridClock, queries, replica } = node;
  const unknown = await loadRows(node.replica, addresses);
  if (unknown !== undefined) return unknown;
  const needed = new Map<StrictGroup, EpochConfig>();
  const byNode = new Map<NodeId, KeyRequest[]>();
  for (const address of addresses) {
    const [group, held] = [groupOf(node, address), replica.peek(address)];
    const groupConfig = config.get(group);
    if (groupConfig !== undefined) needed.set(group, groupConfig);
    if (held) hybridClock.observe(highestCounter(held));
    const fingerprint = held ? replica.fingerprint(address, held) : 0;
    for (const id of idsOf(groupConfig?.voters ?? [])) addTo(byNode, id, { address, fingerprint });
  }
  const answered = new Agreements();
  const rows: FinalRow[] = [];
  await rpc.gather(
    queries.read,
    Array.from(byNode, ([id, keys]) => [id, { databases: 0, keys }]),
    (reply, id) => {
      const keys = byNode.get(id) ?? [];
      if (reply?.answer.length !== keys.length) return;
      for (const [at, { address }] of keys.entries()) {
        const { object } = reply.answer[at];
        if (object !== undefined) rows.push({ address, object });
        answered.add(groupOf(node, address), reply.from);
      }
    },
    () => answered.haveMajorities(needed),
  );
  for (const [group, { voters }] of needed) if (!isMajority(voters, answered.of(group))) return noMajority(group);
  const failure =
    rows.length === 0 ? undefined : ((await mergeRows(node, [...rows])) ?? (await loadRows(node.replica, addresses)));
  if (failure !== undefined) return failure;
  const large = addresses.filter((address) => isLarge(node, address));
  const failures = await Promise.all(large.map((address) => readElements(node, address, config, answered)));
  return failures.find((each) => each !== undefined);
}

/** Syncs the collection's element rows with the peer, and resolves to whether this node now has all of the peer's. */
async function hasSameRows(node: StrictNode, address: Address, peer: Peer): Promise<boolean> {
  hideByLocalHeader(node, address);
  return (await node.large.sync.syncWithPeer(address, peer).catch(storeFailure)) === true;
}

function isLarge({ replica }: StrictNode, address: Address): boolean {
  const held = replica.peek(address);
  return Boolean(held && mayHaveRows(held));
}

/** Synchronizes a large collection's rows with one voter at a time, until a majority is covered. */
async function readElements(
  node: StrictNode,
  address: Address,
  config: ByGroup<EpochConfig>,
  answered: Agreements,
): Promise<Failure | undefined> {
  const group = groupOf(node, address);
  const equal = new Map<NodeId, number>([[node.self, node.dirIds.own.dirId]]);
  const isEnough = (): boolean => isMajority(config.get(group)?.voters ?? [[]], equal);
  for (const [id, dirId] of answered.of(group)) {
    const peer = node.peers.get(id);
    if (isEnough()) break;
    if (peer !== undefined && (await hasSameRows(node, address, peer))) equal.set(id, dirId);
  }
  for (const counter of node.replica.elements.clock(address).values()) node.hybridClock.observe(counter);
  return isEnough() ? undefined : noMajority(group);
}
