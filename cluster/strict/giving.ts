/** Before a lead gives strict keys to a transaction: it has an epoch, no earlier vote on them is open, and its own copy has all that is decided. */

import { addTo } from '../bytes/add-to.js';
import { encode } from '../bytes/codecs.js';
import { inParts } from '../bytes/in-parts.js';
import { hideByOwnHead } from '../collections/agreement.js';
import { loadRows, storeFailure } from '../collections/row-source.js';
import type { KeysGiven } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { highestCounter, newestKind } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import type { Peer } from '../wire/peer.js';
import type { Epochs, OwnEpoch } from './epochs.js';
import { AGAIN_MS, MAJORITY_WAIT_MS, READS_A_STEP } from './limits.js';
import { mergeRows } from './own-rows.js';
import type { ByPlace, KeyAsked } from './questions.js';
import { leadOfPlace, noMajority, placeOf, type StrictNode } from './strict-node.js';
import { Agreements, idsOf, isMajority, type StrictPlace, type Terms } from './terms.js';

const IN_DOUBT: Failure = {
  code: 'Unavailable',
  reason: 'an earlier transaction on the key waits for a majority of the voters of its other keys',
};

/** Undefined: another node leads one of the keys. Never rejects. */
export async function give(
  node: StrictNode,
  epochs: Epochs,
  addresses: readonly Address[],
): Promise<KeysGiven | Failure | undefined> {
  const { clock } = node.world;
  const isLate = (sinceUs: number): boolean => clock.monotonicUs() - sinceUs > MAJORITY_WAIT_MS * 1000;
  const beganUs = clock.monotonicUs();
  const places = [...new Set(addresses.map((address) => placeOf(node, address)))];
  do {
    if (places.some((place) => leadOfPlace(node, place) !== node.self)) return undefined;
    if (places.some((place) => !epochs.own.has(place))) await epochs.begin(places);
    const lacking = places.find((place) => !epochs.own.has(place));
    const given = lacking === undefined ? await giveIn(node, epochs, addresses) : noMajority(lacking);
    if (!('code' in given) || given.code !== 'Unavailable') return given;
    if (isLate(Math.min(beganUs, (lacking && epochs.failing.get(lacking)) ?? beganUs))) return given;
  } while (await node.pause.sleep(AGAIN_MS));
  return undefined;
}

async function giveIn(node: StrictNode, epochs: Epochs, addresses: readonly Address[]): Promise<KeysGiven | Failure> {
  const databases = node.databases.stamp;
  const own = new Map<StrictPlace, OwnEpoch>();
  const unread: Address[] = [];
  for (const address of addresses) {
    const place = placeOf(node, address);
    const epoch = epochs.own.get(place);
    if (epoch === undefined) return noMajority(place);
    if (epochs.isInDoubt(epoch, address)) return IN_DOUBT;
    if (!epochs.isOfEpoch(epoch, node.replica.peek(address))) unread.push(address);
    own.set(place, epoch);
  }
  const terms = new Map(Array.from(own, ([place, epoch]) => [place, epoch.terms]));
  for (const some of inParts(unread, READS_A_STEP)) {
    const failure = await readMajority(node, terms, some);
    if (failure !== undefined) return failure;
  }
  return {
    terms: encode(node.questions.given, { databases, terms }),
    isFlushed: () => databases !== node.databases.stamp,
    isLost() {
      for (const [place, { epoch }] of terms) epochs.end(place, epoch);
    },
  };
}

/** Brings the own replica what a majority of voters holds of these keys. */
async function readMajority(
  node: StrictNode,
  terms: ByPlace<Terms>,
  addresses: readonly Address[],
): Promise<Failure | undefined> {
  const { calls, hybridClock, questions, replica } = node;
  const unknown = await loadRows(node.replica, addresses);
  if (unknown !== undefined) return unknown;
  const needed = new Map<StrictPlace, Terms>();
  const byNode = new Map<NodeId, KeyAsked[]>();
  for (const address of addresses) {
    const [place, held] = [placeOf(node, address), replica.peek(address)];
    const its = terms.get(place);
    if (its !== undefined) needed.set(place, its);
    if (held) hybridClock.observe(highestCounter(held));
    const fingerprint = held ? replica.fingerprint(address, held) : 0;
    for (const id of idsOf(its?.voters ?? [])) addTo(byNode, id, { address, fingerprint });
  }
  const answered = new Agreements();
  const rows: FinalRow[] = [];
  await calls.gather(
    questions.read,
    Array.from(byNode, ([id, keys]) => [id, { databases: 0, keys }]),
    (reply, id) => {
      const keys = byNode.get(id) ?? [];
      if (reply?.answer.length !== keys.length) return;
      for (const [at, { address }] of keys.entries()) {
        const { object } = reply.answer[at];
        if (object !== undefined) rows.push({ address, object });
        answered.add(placeOf(node, address), reply.from);
      }
    },
    () => answered.areEnough(needed),
  );
  for (const [place, { voters }] of needed) if (!isMajority(voters, answered.of(place))) return noMajority(place);
  const failure =
    rows.length === 0 ? undefined : ((await mergeRows(node, [...rows])) ?? (await loadRows(node.replica, addresses)));
  if (failure !== undefined) return failure;
  const large = addresses.filter((address) => isLarge(node, address));
  const failures = await Promise.all(large.map((address) => readElements(node, address, terms, answered)));
  return failures.find((each) => each !== undefined);
}

/** Exchanges the rows that differ. */
async function hasSameRows(node: StrictNode, address: Address, peer: Peer): Promise<boolean> {
  hideByOwnHead(node, address);
  return (await node.large.agreement.withPeer(address, peer).catch(storeFailure)) === true;
}

function isLarge({ replica }: StrictNode, address: Address): boolean {
  const held = replica.peek(address);
  return Boolean(held && newestKind(held) === LARGE);
}

/** Makes the own rows of a large collection equal to those of a majority, one voter after the other. */
async function readElements(
  node: StrictNode,
  address: Address,
  terms: ByPlace<Terms>,
  answered: Agreements,
): Promise<Failure | undefined> {
  const place = placeOf(node, address);
  const equal = new Map<NodeId, number>([[node.self, node.folders.own.folder]]);
  const isEnough = (): boolean => isMajority(terms.get(place)?.voters ?? [[]], equal);
  for (const [id, folder] of answered.of(place)) {
    const peer = node.peers.get(id);
    if (isEnough()) break;
    if (peer !== undefined && (await hasSameRows(node, address, peer))) equal.set(id, folder);
  }
  for (const counter of node.replica.elements.clock(address).values()) node.hybridClock.observe(counter);
  return isEnough() ? undefined : noMajority(place);
}
