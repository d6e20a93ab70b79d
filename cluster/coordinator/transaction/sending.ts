/**
 * Sends operations to the lead of their first key, where that is better than to take their keys here: other nodes want the same keys, or this
 * node is no replica of them. There they share transactions with those of all other nodes (`guests.ts`).
 */
import { ask } from '../../background/peer-calls.js';
import type { Failure } from '../../failure.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { areElsewhere, fetchAnswers } from '../collections/long-answers.js';
import { isPrimary, leadOf } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import { inLines, type JointOperation, type Portable } from './joint-operation.js';
import { CONTENDED_MAX, CONTENDED_MS, DECLINED_MS, SENT_MS_MAX, TOGETHER_MAX } from './limits.js';
import { readable } from './message.js';
import { runTogether } from './run-together.js';
import { decodeSentAnswers, encodeSent } from './sent-message.js';

const LOST: Failure = { code: 'OutcomeUnknown', reason: 'the node that ran it became unreachable' };

type Sendable = JointOperation & { readonly portable: Portable };

/** Operations of one client that have to keep their order, and the node that is to run them. */
interface Parcel {
  readonly peer: Peer;
  readonly operations: readonly Sendable[];
}

export class Sending {
  readonly #nodeOf: () => Coordination;
  /** Until when other nodes count as wanting a first key, by its name; monotonic µs. The oldest comes first. */
  readonly #contended = new Map<string, number>();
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

  /** Another node had keys of this operation. */
  hasWaited({ keys: [first], portable }: JointOperation): void {
    if (portable === undefined || first === undefined) return;
    const contended = this.#contended;
    contended.delete(first.address.name);
    contended.set(first.address.name, this.#nowUs() + CONTENDED_MS * 1000);
    const [oldest] = contended.keys();
    if (contended.size > CONTENDED_MAX && oldest !== undefined) contended.delete(oldest);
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
    if (!operations.some((operation) => this.#leadFor(operation))) return { here: operations, parcels: [] };
    const parcels = inLines(operations, (operation) => operation).flatMap((line): Parcel | [] => {
      const peer = this.#leadFor(line[0]);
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

  /** Undefined: it is best run here. */
  #leadFor({ keys: [first], portable }: JointOperation): Peer | undefined {
    if (portable === undefined || first === undefined) return undefined;
    const node = this.#nodeOf();
    const { address } = first;
    if (!this.#lasts(this.#contended, address.name) && isPrimary(node, address)) return undefined;
    const peer = leadOf(node, address)?.peer;
    const takesSome = peer?.reachable() === true && peer.takesTransactions() && !this.#lasts(this.#declined, peer.id);
    return takesSome ? peer : undefined;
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

function isSendable(operation: JointOperation): operation is Sendable {
  return operation.portable !== undefined;
}

function clientOf({ operations }: Parcel): object {
  return operations[0].client;
}
