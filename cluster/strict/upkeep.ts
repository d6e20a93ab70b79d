/**
 * What a node does for strict keys in the background. As a lead it begins epochs before anybody needs them, brings them to voters that were away, and
 * has the voters follow the ring:
 *
 * ```
 *   old list ──> both lists, each with its majority ──(a majority of the new one has copied)──> new list
 * ```
 *
 * As a voter it asks about votes that stay open.
 */

import { addTo } from '../bytes/add-to.js';
import type { NodeId } from '../ring/ring.js';
import { type Founding, statesOf } from './begin-epoch.js';
import type { Epochs, OwnEpoch } from './epochs.js';
import { askFates } from './fate.js';
import { AWAY_MS_MAX, LOOK_MS, TRY_AGAIN_LOOKS, VOTE_OPEN_MS_MAX } from './limits.js';
import { FATE } from './questions.js';
import { leadOfPlace, placementOf, type StrictNode, writtenOf } from './strict-node.js';
import { idsOf, isMajority, isSameList, nIn, type StrictPlace, strictPlace, type Vote, type Voter } from './terms.js';
import type { Voting } from './voting.js';

export class Upkeep {
  /** Since when nodes can't be reached (monotonic). */
  readonly #away = new Map<NodeId, number>();
  /** What is being asked, by a name. */
  readonly #underWay = new Set<string>();
  /** The voters of the new list that have copied. */
  readonly #copied = new WeakMap<OwnEpoch, Map<NodeId, number>>();
  #looks = 0;

  constructor(
    private readonly node: StrictNode,
    private readonly epochs: Epochs,
    private readonly voting: Voting,
    private readonly founding: Founding,
  ) {
    node.peers.onAdded((peer) => peer.onReachableChange((isBack) => this.#linkChanged(peer.id, isBack)));
    node.peers.onRemoved(({ id }) => this.#linkChanged(id, false));
  }

  async run(): Promise<void> {
    while (await this.node.pause.sleep(LOOK_MS)) this.#look();
  }

  /** The places with this N that this node should lead. */
  led(n: number): StrictPlace[] {
    const { node } = this;
    const own = node.keyspaces.ns.includes(n) ? node.routes.own(n) : [];
    return own.map((partition) => strictPlace(partition, n)).filter((place) => leadOfPlace(node, place) === node.self);
  }

  /** How many places that this node should lead lack a voter: one is away, has another folder now, or has still to copy. */
  shortOfVoters(): number {
    const { epochs, node } = this;
    const isWhole = (place: StrictPlace): boolean => {
      const epoch = epochs.own.get(place);
      const wanted = epoch && this.#wanted(place, epoch);
      if (epoch === undefined || wanted === undefined || epoch.terms.voters.length > 1) return false;
      const isThere = ({ id, folder }: Voter): boolean => node.calls.reaches(id) && epoch.installed.get(id) === folder;
      return isSameList(wanted, epoch.terms.voters[0]) && wanted.every(isThere);
    };
    return this.#allLed().filter((place) => !isWhole(place)).length;
  }

  /** How many of these places have no majority. */
  withoutMajority(): number {
    const { epochs, node } = this;
    const lacks = (place: StrictPlace): boolean => {
      const epoch = epochs.own.get(place);
      if (epoch === undefined) return epochs.failing.has(place);
      const isOther = ({ id, folder }: Voter): boolean => (epoch.installed.get(id) ?? folder) !== folder;
      const isThere = (voter: Voter): boolean => node.calls.reaches(voter.id) && !isOther(voter);
      return epoch.terms.voters.some((list) => 2 * list.filter(isThere).length <= list.length);
    };
    return this.#allLed().filter(lacks).length;
  }

  #allLed(): StrictPlace[] {
    return this.node.keyspaces.ns.flatMap((n) => (this.founding.foundedAt(n) > 0 ? this.led(n) : []));
  }

  #look(): void {
    const { epochs, node } = this;
    const strict = node.keyspaces.ns.filter((n) => this.founding.foundedAt(n) > 0);
    const founded = strict.filter((n) => !this.founding.isFounding(n));
    for (const place of [...epochs.own.keys(), ...epochs.failing.keys()]) {
      const isNeeded = strict.includes(nIn(place)) || (epochs.own.get(place)?.open.size ?? 0) > 0;
      if (!isNeeded || leadOfPlace(node, place) !== node.self) epochs.giveUp(place);
    }
    for (const [place, epoch] of [...epochs.own]) this.#followRing(place, epoch);
    const triesAgain = ++this.#looks % TRY_AGAIN_LOOKS === 0;
    const due = founded.flatMap((n) => this.led(n)).filter((place) => triesAgain || !epochs.failing.has(place));
    if (due.length > 0) void epochs.begin(due);
    this.#install();
    this.#haveCopied();
    const latestUs = node.world.clock.monotonicUs() - VOTE_OPEN_MS_MAX * 1000;
    for (const { vote, sinceUs } of this.voting.votes())
      if (sinceUs < latestUs) this.#once(vote.id, () => this.#doubt(vote));
  }

  #linkChanged(id: NodeId, isBack: boolean): void {
    const wasAwayForLong = this.#isAwayForLong(id);
    if (isBack) this.#away.delete(id);
    else if (!this.#away.has(id)) this.#away.set(id, this.node.world.clock.monotonicUs());
    if (!isBack) return;
    for (const [place, { installed, terms }] of [...this.epochs.own]) {
      // It may have another folder now.
      if (installed.delete(id) && wasAwayForLong) this.epochs.end(place, terms.epoch);
    }
  }

  #isAwayForLong(id: NodeId): boolean {
    return this.node.world.clock.monotonicUs() - (this.#away.get(id) ?? Number.POSITIVE_INFINITY) > AWAY_MS_MAX * 1000;
  }

  #followRing(place: StrictPlace, epoch: OwnEpoch): void {
    const { epochs, node } = this;
    const { installed, terms } = epoch;
    const [old, next] = terms.voters;
    if (terms.voters.length > 1 && isMajority([next], this.#copied.get(epoch) ?? new Map())) {
      epochs.change(place, [next]);
      return;
    }
    const wanted = terms.voters.length > 1 ? undefined : this.#wanted(place, epoch);
    const isGone = (id: NodeId): boolean => this.#isAwayForLong(id) && !node.calls.reaches(id);
    if (wanted !== undefined && !isSameList(wanted, old) && isMajority([wanted], installed))
      epochs.change(place, [old, wanted]);
    else if ([...installed.keys()].some(isGone)) epochs.end(place, terms.epoch);
  }

  /** The primaries, once they are there. Undefined: the partition is on its way to one, or one has not answered yet. */
  #wanted(place: StrictPlace, { installed, terms }: OwnEpoch): Voter[] | undefined {
    const { targets, n, receivers } = placementOf(this.node, place);
    const wanted = targets.slice(0, n).flatMap(({ id }) => {
      const folder = installed.get(id) ?? terms.voters[0].find((voter) => voter.id === id)?.folder;
      return folder === undefined ? [] : { id, folder };
    });
    return receivers === 0 && wanted.length === n ? wanted : undefined;
  }

  /** Also at nodes that are no voters. One that was a voter learns so that it may give its rows up. */
  #install(): void {
    const { epochs, node } = this;
    const { calls, folders, questions, self } = node;
    const byNode = new Map<NodeId, StrictPlace[]>();
    for (const [place, { installed, terms }] of epochs.own) {
      for (const id of new Set([...idsOf(terms.voters), ...writtenOf(node, place)])) {
        const folder = id === self ? folders.own.folder : folders.of(id);
        if ((folder === undefined || installed.get(id) !== folder) && calls.reaches(id)) addTo(byNode, id, place);
      }
    }
    for (const [id, places] of byNode) {
      this.#once(`install ${id}`, async () => {
        const sent = places.map((place) => [place, epochs.own.get(place)] as const);
        const reply = await calls.ask(id, questions.install, statesOf(epochs.own, places));
        const taken = new Set(reply?.answer);
        for (const [place, epoch] of sent) {
          if (reply === undefined || epoch === undefined) continue;
          if (taken.has(place)) epoch.installed.set(id, reply.from.folder);
          else epochs.end(place, epoch.terms.epoch);
        }
      });
    }
  }

  /** They begin when the votes of earlier epochs have ended: the rows of these are only at a majority of the old list. */
  #haveCopied(): void {
    const { calls, questions } = this.node;
    const byNode = new Map<NodeId, (readonly [StrictPlace, OwnEpoch])[]>();
    for (const [place, epoch] of this.epochs.own) {
      if (epoch.terms.voters.length === 1 || epoch.open.size > 0) continue;
      for (const { id } of epoch.terms.voters[1]) addTo(byNode, id, [place, epoch]);
    }
    for (const [id, its] of byNode) {
      this.#once(`copy ${id}`, async () => {
        const reply = await calls.ask(id, questions.copy, new Map(its.map(([place, { terms }]) => [place, terms])));
        const copied = new Set(reply?.answer);
        for (const [place, epoch] of its) {
          if (reply === undefined || !copied.has(place)) continue;
          this.#copied.set(epoch, (this.#copied.get(epoch) ?? new Map()).set(id, reply.from.folder));
        }
      });
    }
  }

  async #doubt(vote: Vote): Promise<void> {
    const epochs = new Map([...vote.epochs].filter(([place]) => this.voting.counts(place, vote)));
    const fates = await askFates(this.node, { id: vote.id, epochs }, () => false);
    const isOver = fates.size === epochs.size && [...fates.values()].every(({ fate }) => fate !== FATE.open);
    if (isOver) this.voting.missedEnd(vote.id, fates);
  }

  #once(name: string, ask: () => Promise<void>): void {
    if (this.#underWay.has(name)) return;
    this.#underWay.add(name);
    void ask().then(() => this.#underWay.delete(name));
  }
}
