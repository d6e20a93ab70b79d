/** Strict keyspaces (README.md). Puts the parts together. */

import { Pause } from '../background/pause.js';
import type { BackgroundTask } from '../background/task.js';
import type { KeysGiven, QuickDone, StrictKeys, StrictTransaction } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import { type Store, StoreError } from '../ports/store.js';
import type { Place } from '../repair/rebalance/roles.js';
import { type Address, isElement } from '../ring/address.js';
import { tidiedValue } from '../updates/one-value.js';
import { siblingCount } from '../versioning/encoded.js';
import type { AnswerQuery } from '../wire/queries.js';
import { Calls } from './calls.js';
import { EndedVotes, StrictCommit } from './commit.js';
import { Copying } from './copying.js';
import { StrictDisk, type StrictRows } from './disk.js';
import { Epochs } from './epochs.js';
import { flushAtVoters } from './flushing.js';
import { Folders } from './folders.js';
import { give } from './giving.js';
import { AGAIN_MS, MAJORITY_WAIT_MS, STOP_MS_MAX, TURNING_WAIT_MS } from './limits.js';
import { serveRows } from './own-rows.js';
import { questionsOf } from './questions.js';
import { QuickReads } from './quick-reads.js';
import { nOfKey } from './rules.js';
import { hasPrimaries, noMajority, placeOf, type StrictNode } from './strict-node.js';
import { idsOf, type StrictPlace, strictPlace } from './terms.js';
import { Turning, type TurningParts } from './turning.js';
import { Upkeep } from './upkeep.js';
import { Voting } from './voting.js';

export interface StrictParts extends Omit<TurningParts, 'found' | 'turned'> {
  readonly node: Omit<StrictNode, 'calls' | 'disk' | 'folders' | 'pause' | 'questions' | 'strict'>;
  readonly store: Store;
}

/** What operators see. The counts of places are those that this node leads. */
export interface StrictFigures {
  /** Binary strings. */
  readonly keyspaces: readonly { readonly prefix: string; readonly isServed: boolean }[];
  /** What a turning waits for. '': nothing. */
  readonly waitsFor: string;
  readonly places: number;
  readonly withoutMajority: number;
  readonly shortOfVoters: number;
  readonly openVotes: number;
  readonly epochsBegun: number;
}

export class Strict implements StrictKeys, BackgroundTask {
  readonly answer: AnswerQuery;
  readonly #node: StrictNode;
  readonly #texts: StrictParts['texts'];
  readonly #voting: Voting;
  readonly #turning: Turning;
  readonly #epochs: Epochs;
  readonly #upkeep: Upkeep;
  readonly #copying: Copying;
  readonly #reads: QuickReads;
  readonly #ended: EndedVotes;
  /** When a link has come or gone last (monotonic). */
  #linkedUs: number;
  #running: Promise<unknown> = Promise.resolve();

  /** `rows`: what the store of this node had. Throws `MalformedFields`. */
  constructor({ node: around, store, ...parts }: StrictParts, rows: StrictRows) {
    const { peers, routes, self, world } = around;
    const disk = new StrictDisk(world, store);
    const folders = new Folders(world, disk, rows);
    const questions = questionsOf(routes.partitionCount);
    const calls = new Calls(around, peers, self, folders, questions);
    const node = { ...around, calls, disk, folders, pause: new Pause(world.timers), questions };
    this.#node = node;
    this.#texts = parts.texts;
    this.answer = calls.answer;
    this.#voting = new Voting(node, rows);
    serveRows(node, this.#voting);
    const found = (n: number): Promise<boolean> => this.#found(n);
    this.#turning = new Turning(node, { ...parts, found, turned: () => this.#settleSiblings() }, rows);
    this.#epochs = new Epochs(node, this.#voting, this.#turning);
    this.#upkeep = new Upkeep(node, this.#epochs, this.#voting, this.#turning);
    this.#copying = new Copying(node);
    this.#reads = new QuickReads(node, this.#voting);
    this.#ended = new EndedVotes(node);
    this.#linkedUs = world.clock.monotonicUs();
    peers.onAdded((peer) =>
      peer.onReachableChange(() => {
        this.#linkedUs = world.clock.monotonicUs();
      }),
    );
  }

  start(): void {
    this.#running = Promise.all([this.#turning.run(), this.#upkeep.run()]);
  }

  async stop(): Promise<void> {
    const { calls, disk, pause, world } = this.#node;
    pause.stop();
    calls.stop();
    // The turn of a key never comes if a transaction has it while this node stops.
    await Promise.race([
      Promise.all([this.#running, this.#copying.stop()]),
      new Promise<void>((resolve) => void world.timers.after(STOP_MS_MAX, resolve)),
    ]);
    await Promise.all([disk.stop(), this.#texts.stop()]);
  }

  get isOn(): boolean {
    return this.#turning.isOn;
  }

  covers(address: Address): boolean {
    return this.#turning.covers(address);
  }

  /** Whether any key with this prefix is strict, or is becoming so. */
  overlaps(prefix: string): boolean {
    if (!this.isOn) return false;
    const { prefixes } = this.#turning;
    return nOfKey(prefixes, prefix) > 0 || [...prefixes].some(([inner, n]) => n > 0 && inner.startsWith(prefix));
  }

  hindrance(address: Address): Failure | undefined {
    const node = this.#node;
    const place = placeOf(node, address);
    if (this.#turning.serves(address.key))
      return hasPrimaries(node, place, node.calls.reaches) ? undefined : noMajority(place);
    if (!this.#turning.covers(address)) return undefined;
    const waitsFor = this.#turning.waitsFor || 'the nodes do not agree on its N';
    return { code: 'Unavailable', reason: `the keyspace is not strict yet: ${waitsFor}` };
  }

  async waits(address: Address, sinceUs: number): Promise<boolean> {
    const { pause, world } = this.#node;
    const untilUs = this.#turning.serves(address.key)
      ? Math.min(this.#linkedUs, sinceUs + MAJORITY_WAIT_MS * 1000) + MAJORITY_WAIT_MS * 1000
      : sinceUs + TURNING_WAIT_MS * 1000;
    return world.clock.monotonicUs() < untilUs && pause.sleep(AGAIN_MS);
  }

  read(address: Address, done: QuickDone): ReturnType<StrictKeys['read']> {
    return this.#turning.serves(address.key) ? this.#reads.read(address, done) : undefined;
  }

  begin(id: number, unlock: (lead: Target, isUnsure: boolean) => void): StrictTransaction {
    return new StrictCommit(this.#node, id, unlock, this.#ended, this.#reads.learned);
  }

  give(addresses: readonly Address[]): Promise<KeysGiven | Failure | undefined> {
    return give(this.#node, this.#epochs, addresses);
  }

  touch(address: Address): Promise<boolean> {
    return new Promise((resolve) => {
      const wanted = [{ address, reads: true }];
      this.#node.openSession().transact(
        wanted,
        (_within, end) => end(),
        (failure) => resolve(failure === undefined),
      );
    });
  }

  leads(address: Address): boolean {
    const epoch = this.#epochs.own.get(placeOf(this.#node, address));
    return epoch !== undefined && !this.#epochs.isInDoubt(epoch, address);
  }

  /** Whether this node must keep the rows of a place, because it still votes on them. */
  readonly votesOn = ({ partition, n }: Place): boolean => {
    const voters = this.#voting.termsOf(strictPlace(partition, n))?.voters ?? [];
    return this.#turning.foundedAt(n) > 0 && idsOf(voters).includes(this.#node.self);
  };

  /** Runs a flush or a swap of databases. It has to reach a majority of the voters of each place. */
  atVoters(change: () => Promise<Failure | undefined>): Promise<Failure | undefined> {
    return this.isOn ? flushAtVoters(this.#node, [...this.#turning.rules.founded.keys()], change) : change();
  }

  /** Gives up the voters of all places, for those that have lost their majority for good. Resolves to the reason if that can't be. */
  async reset(): Promise<string | undefined> {
    const { calls, membership } = this.#node;
    const away = membership.nodes().find(({ id }) => !calls.reaches(id));
    if (this.#turning.rules.founded.size === 0) return 'no keyspace is strict';
    if (away !== undefined) return `${away.host}:${away.port} is away: start it, or give it up by CLUSTER FORGET`;
    this.#node.world.log.warn(
      {},
      'DYNAMO STRICT RESET: strict keys get new voters, and acknowledged writes may be missing',
    );
    await this.#turning.beginAnew();
    return undefined;
  }

  figures(): StrictFigures {
    const { prefixes, waitsFor } = this.#turning;
    return {
      keyspaces: [...prefixes].flatMap(([prefix, n]) =>
        n > 0 ? { prefix, isServed: this.#turning.serves(prefix) } : [],
      ),
      waitsFor,
      places: this.#epochs.own.size,
      withoutMajority: this.#upkeep.withoutMajority(),
      shortOfVoters: this.#upkeep.shortOfVoters(),
      openVotes: [...this.#voting.votes()].length,
      epochsBegun: this.#epochs.begun,
    };
  }

  async #found(n: number): Promise<boolean> {
    const foundedAt = this.#turning.foundedAt(n);
    const isFounded = (place: StrictPlace): boolean => (this.#epochs.own.get(place)?.terms.epoch ?? 0) >= foundedAt;
    const places = this.#upkeep.led(n);
    for (const place of places) if (!isFounded(place)) this.#epochs.giveUp(place);
    await this.#epochs.begin(places);
    return places.every(isFounded);
  }

  /** A transaction leaves one value of each key that it takes. Otherwise that happens at the key's first use. */
  async #settleSiblings(): Promise<void> {
    const { pause, replica, routes, self, world } = this.#node;
    const [n] = this.#node.keyspaces.ns;
    const first = routes.own(n).filter((partition) => routes.placement(partition, n).targets[0].id === self);
    try {
      for (const partition of first) {
        await replica.scans.scanPartition(partition, async (rows) => {
          const keys = rows.filter(({ address }) => !isElement(address));
          const several = keys.filter(({ address, record }) => siblingCount(record) > 1 && this.covers(address));
          const untidy = several.filter(({ record }) => tidiedValue(record, world.clock.nowMs()) !== undefined);
          await Promise.all(untidy.map(({ address }) => this.touch(address)));
          return keys.length === rows.length && !pause.isStopped;
        });
        if (pause.isStopped) return;
      }
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      world.log.error({ reason: error.message }, 'strict keys could not be searched for siblings');
    }
  }
}
