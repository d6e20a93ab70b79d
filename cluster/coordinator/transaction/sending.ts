/**
 * Sends operations to another node (`guests.ts`) if they name a long collection of which this node is no replica. Here each transaction would
 * have to ask for its rows.
 *
 * All others stay. If the other node dies, nobody can tell whether they have run; a transaction of this node always comes to a known end.
 */
import { ask } from '../../background/peer-calls.js';
import type { Failure } from '../../failure.js';
import type { NodeId } from '../../ring/ring.js';
import { elementCount } from '../../version/collection.js';
import { newestKind, siblingsOffset, storedValue } from '../../version/encoded.js';
import { COLLECTION } from '../../version/kinds.js';
import { readable } from '../../wire/byte-fields.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { isOpen } from '../asking/road.js';
import { areElsewhere, fetchAnswers } from '../collections/long-answers.js';
import { isPrimary } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import { inLines, type JointOperation, type Portable } from './joint-operation.js';
import { DECLINED_MS, LONG_KNOWN_MAX, LONG_KNOWN_MS, LONG_TIMES, SENT_MS_MAX, TOGETHER_MAX } from './limits.js';
import { runTogether } from './run-together.js';
import { decodeSentAnswers, encodeSent } from './sent-message.js';
import type { TakenKey } from './taken.js';

const LOST: Failure = { code: 'OutcomeUnknown', reason: 'the node that ran it became unreachable' };

type Sendable = JointOperation & { readonly portable: Portable };

/** Operations of one client that have to keep their order, and the node that is to run them. */
interface Parcel {
  readonly peer: Peer;
  readonly operations: readonly Sendable[];
}

export class Sending {
  readonly #nodeOf: () => Coordination;
  /** Until when a collection that was fetched counts as long, by its name; monotonic µs. The oldest comes first. */
  readonly #long = new Map<string, number>();
  /** Until when a node that has declined is sent nothing. */
  readonly #declined = new Map<NodeId, number>();
  /** By client that has operations under way at other nodes: its later ones. */
  readonly #behind = new Map<object, JointOperation[]>();
  /** The ids of what is not answered yet, the lowest first. */
  readonly #open = new Set<number>();

  /** `nodeOf` gives that of which this is a part. */
  constructor(nodeOf: () => Coordination) {
    this.#nodeOf = nodeOf;
  }

  wasGiven(key: TakenKey): void {
    const { address } = key;
    if (elementsElsewhere(key) <= LONG_TIMES * this.#nodeOf().smallElementsMax) return;
    const long = this.#long;
    long.delete(address.name);
    long.set(address.name, this.#nowUs() + LONG_KNOWN_MS * 1000);
    const [oldest] = long.keys();
    if (long.size > LONG_KNOWN_MAX && oldest !== undefined) long.delete(oldest);
  }

  /**
   * Runs operations here, or sends them. Resolves when those have ended that run here. Nobody but its own client waits for what was sent: else
   * two nodes could each wait for the other, with the other's operations in line behind their own.
   */
  run(operations: readonly JointOperation[]): Promise<void> {
    const due = this.#behind.size === 0 ? operations : operations.filter((operation) => !this.#waits(operation));
    const { here, parcels } = this.#split(due);
    const running = runTogether(this.#nodeOf(), here);
    for (const client of new Set(parcels.map(clientOf))) {
      const its = parcels.filter((parcel) => clientOf(parcel) === client);
      void this.#serve(client, its, here.some((operation) => operation.client === client) ? running : undefined);
    }
    return running;
  }

  #waits(operation: JointOperation): boolean {
    return this.#behind.get(operation.client)?.push(operation) !== undefined;
  }

  /** Sends the parcels of a client, and then sees to what it has asked meanwhile. `running`: its operations here. */
  async #serve(client: object, parcels: readonly Parcel[], running: Promise<void> | undefined): Promise<void> {
    const node = this.#nodeOf();
    const behind: JointOperation[] = [];
    this.#behind.set(client, behind);
    const deliver = async (parcel: Parcel): Promise<void> => {
      if (!(await this.send(parcel))) await runTogether(node, parcel.operations);
    };
    await Promise.all([running, ...parcels.map(deliver)]);
    while (behind.length > 0) {
      const next = this.#split(behind.splice(0, TOGETHER_MAX));
      await Promise.all([runTogether(node, next.here), ...next.parcels.map(deliver)]);
    }
    this.#behind.delete(client);
  }

  /** Which operations run here, and which elsewhere. Those that must keep their order stay together. */
  #split(operations: readonly JointOperation[]): { here: readonly JointOperation[]; parcels: readonly Parcel[] } {
    if (!operations.some((operation) => this.#homeOf(operation))) return { here: operations, parcels: [] };
    const parcels = inLines(operations, (operation) => operation).flatMap((line): Parcel | [] => {
      const peer = line.map((operation) => this.#homeOf(operation)).find(Boolean);
      return peer !== undefined && line.every(isSendable) ? { peer, operations: line } : [];
    });
    const sent = new Set<JointOperation>(parcels.flatMap((parcel) => parcel.operations));
    return { here: operations.filter((operation) => !sent.has(operation)), parcels };
  }

  /** Ends the operations. Returns false if none of them has run, nor will there. Never rejects. */
  async send(parcel: Parcel): Promise<boolean> {
    const { counters, hybridClock } = this.#nodeOf();
    const id = hybridClock.next();
    this.#open.add(id);
    const bytes = await this.#answerTo(id, parcel);
    this.#open.delete(id);
    if (bytes === 'declined') {
      this.#declined.set(parcel.peer.id, this.#nowUs() + DECLINED_MS * 1000);
      return false;
    }
    const { operations } = parcel;
    counters.transactions_sent += operations.length;
    const answered = bytes && readable(() => decodeSentAnswers(bytes));
    const isKnown = answered?.answers.length === operations.length;
    // What their clients write from now on is newer.
    if (isKnown) hybridClock.observe(answered.counter);
    for (const [at, { portable, done }] of operations.entries()) {
      done(isKnown && portable.answered(answered.answers[at]) ? undefined : LOST);
    }
    return true;
  }

  /** Undefined: the answer is lost. */
  async #answerTo(id: number, { peer, operations }: Parcel): Promise<Buffer | 'declined' | undefined> {
    const { forwarding, turns } = this.#nodeOf();
    const askFor = (requests: readonly Buffer[]) => {
      const stamp = { process: forwarding.process, sentUs: this.#nowUs(), withinMs: forwarding.withinMs };
      const [openFrom = id] = this.#open;
      return ask(peer, QUERY_KIND.operations, encodeSent({ stamp, id, openFrom, requests }));
    };
    const untilUs = this.#nowUs() + SENT_MS_MAX * 1000;
    let answer = await askFor(operations.map(({ portable }) => portable.request()));
    if (answer === 'refused') return 'declined';
    while (answer === 'timeout' && this.#nowUs() < untilUs) answer = await askFor([]);
    if (typeof answer === 'string') return undefined;
    if (answer.length === 0) return 'declined';
    return areElsewhere(answer) ? fetchAnswers(answer, turns.longAnswers, () => peer) : answer;
  }

  /** The first of the nodes that hold most of its long collections. Undefined: it is best run here. */
  #homeOf({ keys, portable }: JointOperation): Peer | undefined {
    if (portable === undefined || this.#long.size === 0) return undefined;
    const node = this.#nodeOf();
    const addresses = keys.map(({ address }) => address);
    const far = addresses.filter((address) => this.#lasts(this.#long, address.name) && !isPrimary(node, address));
    if (far.length === 0) return undefined;
    const near = addresses.filter((address) => isOpen(node, address));
    const holders = [...far, ...near].flatMap((address) => {
      const { targets, n } = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
      return targets.slice(0, n).flatMap(({ peer }) => (peer !== undefined && this.#takesSome(peer) ? peer : []));
    });
    const counts = holders.map((peer) => holders.filter((other) => other === peer).length);
    const most = Math.max(...counts);
    return most > near.length ? holders[counts.indexOf(most)] : undefined;
  }

  #takesSome(peer: Peer): boolean {
    return peer.reachable() && !this.#lasts(this.#declined, peer.id);
  }

  #lasts<K>(untilUs: Map<K, number>, key: K): boolean {
    const until = untilUs.get(key);
    if (until === undefined) return false;
    if (this.#nowUs() < until) return true;
    untilUs.delete(key);
    return false;
  }

  #nowUs(): number {
    return this.#nodeOf().world.clock.monotonicUs();
  }
}

/** How many elements a collection has whose rows this node does not use. */
function elementsElsewhere({ object, summary, atLead }: TakenKey): number {
  if (atLead !== undefined) return atLead.extent?.elements ?? summary?.count ?? 0;
  return object === null || newestKind(object) !== COLLECTION
    ? 0
    : elementCount(storedValue(object, siblingsOffset(object)));
}

function isSendable(operation: JointOperation): operation is Sendable {
  return operation.portable !== undefined;
}

function clientOf({ operations }: Parcel): object {
  return operations[0].client;
}
