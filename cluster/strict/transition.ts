/**
 * The transition of keys to strict mode. A node whose configuration changed publishes new rules, after which no node
 * serves those keys with eventual consistency. All nodes then run the three `STEPS` in lockstep, and the keys are
 * served again as strict.
 */
import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode, U64 } from '../bytes/codecs.js';
import type { ConfigState } from '../replicated-config/config-state.js';
import type { ReplicatedConfig } from '../replicated-config/replicated-config.js';
import type { Address } from '../ring/address.js';
import { ownerKey } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import type { Bootstrap } from './begin-epoch.js';
import type { StrictRows } from './disk.js';
import { counterIn, type PreparedWrite, strictGroup } from './epoch-config.js';
import { POLL_MS, TRANSITION_POLL_MS } from './limits.js';
import type { TransitionStatus } from './queries.js';
import {
  areSame,
  changedRules,
  endedPrefixes,
  NO_PREFIXES,
  NO_RULES,
  nOfKey,
  PREFIXES,
  type Prefixes,
  prefixesOf,
  RULES,
  type StrictRules,
  withChanges,
} from './rules.js';
import type { StrictNode } from './strict-node.js';

export interface TransitionParts {
  readonly replicatedConfig: ReplicatedConfig;
  /** Whether this node is alone, but its former cluster may yet appear, whose rules it must not replace. */
  readonly awaitsCluster: (() => boolean) | undefined;
  readonly evicts: () => boolean;
  /** Whether this node has delivered all its hints. */
  readonly hasNoHints: () => boolean;
  /** Compares replicas with the peer. Resolves to whether both have the same rows. */
  readonly compare: (peer: Peer) => Promise<boolean>;
  /** Starts epochs for the groups with this N that this node is leader of. */
  readonly bootstrap: (n: number) => Promise<void>;
  /** Whether this node is a voter of every group with this N that it is a primary of. */
  readonly isVoter: (n: number) => boolean;
  /** The prepared writes that this node stores as a voter. */
  readonly prepares: () => PreparedWrite[];
  /** Called when keys have become strict. */
  readonly onComplete: () => Promise<void>;
}

interface LocalChange {
  readonly before: Prefixes;
  readonly now: Prefixes;
}

const STEPS = ['ending writes under way', 'delivering hints', 'comparing replicas'] as const;
const CONFIGURED = 'configured';
/** The blocker of a node with `hasFormerWrites`. Other nodes compare this text. */
const RESOLVING = 'resolving prepared writes';

export class Transition implements Bootstrap {
  /** HOT PATH. Whether any key is strict. */
  isOn = false;
  /** Describes what the transition is waiting for, or '' if nothing. */
  waitsFor = '';
  #rules = NO_RULES;
  /** Id of the last rules that all nodes agreed on. */
  #agreedId = 0;
  #configState: ConfigState | undefined;
  /** The previous and current local configuration, until the change is published in the rules. */
  #unpublished: LocalChange | undefined;
  /** The published change, while other nodes keep some of its keys strict. The last of them may never restart. */
  #heldBack: LocalChange | undefined;
  #own: Omit<TransitionStatus, 'configured'> = { rules: 0, steps: 0, blocker: '' };
  readonly #configured: Prefixes;
  /** The prepared writes from before this start or a change of a link, whose coordinator may be gone. */
  readonly #abandoned = new WeakSet<PreparedWrite>();

  /** Throws `MalformedFields`. */
  constructor(
    private readonly node: StrictNode,
    private readonly parts: TransitionParts,
    rows: StrictRows,
  ) {
    const row = rows.get(CONFIGURED);
    const [before, now] = [row === undefined ? NO_PREFIXES : decode(PREFIXES, row), prefixesOf(node.keyspaces.rows())];
    this.#unpublished = areSame(before, now) ? undefined : { before, now };
    this.#configured = now;
    const abandonAll = (): void => {
      for (const prepare of parts.prepares()) this.#abandoned.add(prepare);
    };
    abandonAll();
    node.peers.onAdded((peer) => peer.onReachableChange(abandonAll));
    node.peers.onRemoved(() => {
      this.#unpublished ??= this.#heldBack;
    });
    parts.replicatedConfig.onUpdate(() => this.#read());
    node.rpc.on(node.queries.turning, () => ({
      ...this.#own,
      ...(this.hasFormerWrites && { blocker: RESOLVING }),
      configured: now,
    }));
    this.#read();
  }

  get rules(): StrictRules {
    return this.#rules;
  }

  get isAgreed(): boolean {
    return this.#agreedId === this.#rules.id || this.#rules.bootstrapped.size === 0;
  }

  /** The strict prefixes, including locally configured ones that are not published yet. */
  get prefixes(): Prefixes {
    const { wanted } = this.#rules;
    return withChanges(wanted, NO_PREFIXES, this.#unpublished?.now ?? NO_PREFIXES, [wanted]);
  }

  /**
   * Whether this node has a prepared write that reads would miss after the pending change, because its key gets another
   * N or stops being strict.
   */
  get hasFormerWrites(): boolean {
    const { wanted } = this.#rules;
    const inForce = this.#inForce;
    const hadOtherN = (key: string): boolean =>
      inForce.some((prefixes) => ![0, this.node.keyspaces.of(key).n].includes(nOfKey(prefixes, key)));
    // Writes go on until the keys stop being strict, so only those that may lack a coordinator are awaited.
    const isEnding = (key: string): boolean => nOfKey(wanted, key) > 0 && nOfKey(this.#configured, key) === 0;
    return this.parts.prepares().some((prepare) => {
      const keys = prepare.rows.flatMap(({ address }) => (this.isObsolete(prepare, address) ? [] : ownerKey(address)));
      return keys.some(hadOtherN) || (this.#abandoned.has(prepare) && keys.some(isEnding));
    });
  }

  /**
   * Whether the row's key has left the write's group without waiting for the write, as after a reset or in release
   * 1.2.0. Clients may have deleted the key since.
   */
  isObsolete({ id, epochs }: PreparedWrite, row: Address): boolean {
    const isInGroup = (prefixes: Prefixes): boolean =>
      epochs.has(strictGroup(row.partition, nOfKey(prefixes, ownerKey(row))));
    // Rules that are older than the write may be outdated, as at a node that has lost its disk.
    return this.#rules.id > counterIn(id) && !this.#inForce.some(isInGroup);
  }

  get #inForce(): Prefixes[] {
    const { before, wanted } = this.#rules;
    return this.isAgreed ? [wanted] : [wanted, ...before];
  }

  /** HOT PATH. Whether the key is strict or becoming strict, and so must not be served with eventual consistency. */
  covers(address: Address): boolean {
    if (!this.isOn) return false;
    const key = ownerKey(address);
    return (
      nOfKey(this.#rules.wanted, key) > 0 || (this.#unpublished !== undefined && nOfKey(this.#unpublished.now, key) > 0)
    );
  }

  /** HOT PATH. Whether a key (binary string) has completed the transition and can be served as strict. */
  serves(key: string): boolean {
    const { before, wanted } = this.#rules;
    const { n } = this.node.keyspaces.of(key);
    return nOfKey(wanted, key) === n && (this.isAgreed || before.every((prefixes) => nOfKey(prefixes, key) === n));
  }

  bootstrappedAt(n: number): number {
    return this.#rules.bootstrapped.get(n) ?? 0;
  }

  isBootstrapping(n: number): boolean {
    return this.bootstrappedAt(n) > this.#agreedId;
  }

  /** Restarts the transition, so that every group is assigned initial voters again. */
  async resetVoters(): Promise<void> {
    await this.#publish(changedRules(NO_RULES, true, this.#rules.wanted, this.node.hybridClock.next()));
  }

  /**
   * Gives the voters the rows that were written without a vote, such as those from another site. Returns what blocks
   * that, or ''.
   */
  async syncReplicas(): Promise<string> {
    return this.#hintsLeft() || this.#compare();
  }

  async run(): Promise<void> {
    let hasTransitioned = false;
    do {
      while (this.#unpublished !== undefined || !this.isAgreed) {
        hasTransitioned = true;
        this.waitsFor = await this.#advance();
        if (this.waitsFor !== '' && !(await this.node.pause.sleep(TRANSITION_POLL_MS))) return;
      }
      this.waitsFor = '';
      if (hasTransitioned && this.#own.steps === STEPS.length) await this.parts.onComplete();
      hasTransitioned = false;
    } while (await this.node.pause.sleep(POLL_MS));
  }

  /** Tries to advance the transition. Returns what it is waiting for, or '' to continue immediately. */
  async #advance(): Promise<string> {
    const { rpc, membership, queries, self } = this.node;
    const { id } = this.#rules;
    if (id === 0 && this.parts.awaitsCluster?.()) return 'this node listens for a former cluster';
    const all = new Map<NodeId, TransitionStatus | undefined>();
    const requests = membership.nodes().map((member) => [member.id, null] as const);
    await rpc.gather(queries.turning, requests, (reply, nodeId) => all.set(nodeId, reply?.answer));
    if (id !== this.#rules.id) return '';
    const [absent] = [...all].find(([, status]) => status?.rules !== id) ?? [];
    // Proving that no rules exist takes a response from every node.
    const others = [...all].flatMap(([nodeId, status]) => (nodeId === self ? [] : (status ?? [])));
    const isKnown =
      absent === undefined || (id !== 0 && others.length > 0 && others.every(({ rules }) => rules === id));
    const { before, now } = this.#unpublished ?? {};
    // Ending strict mode for any key also needs every node, to confirm that none still configures it.
    const mayEnd = before && now && this.#mayEnd(before, now);
    if (before && now && (mayEnd ? absent === undefined : isKnown)) {
      const [resolving] = [...all].find(([, status]) => status?.blocker === RESOLVING) ?? [];
      if (mayEnd && resolving !== undefined) return `${this.#nameOf(resolving)} is ${RESOLVING}`;
      return this.#publishConfigured(
        before,
        now,
        others.map(({ configured }) => configured),
      );
    }
    if (absent !== undefined) {
      await this.parts.replicatedConfig.syncFromAll();
      return `${this.#nameOf(absent)} is down, or has not received the change yet`;
    }
    const steps = Math.min(...Array.from(all.values(), (status) => status?.steps ?? 0));
    if (steps === STEPS.length) {
      await this.#change('settled', encode(U64, id));
      return '';
    }
    // Leaders can change during any step, and a partition that has voters finishes moving only if its leader has an
    // epoch.
    if (steps > 0) for (const n of this.#rules.bootstrapped.keys()) await this.parts.bootstrap(n);
    if (id !== this.#rules.id) return '';
    if (this.#own.steps === steps && (await this.#step(id, steps))) return '';
    const [slowest = self, status] = [...all].find(([, each]) => each?.steps === steps) ?? [];
    return `${this.#nameOf(slowest)} is at step ${steps + 1} of ${STEPS.length}, ${status?.blocker || STEPS[steps]}`;
  }

  /** Whether a local change removes a strict prefix, or makes other keys stop being strict. */
  #mayEnd(before: Prefixes, now: Prefixes): boolean {
    const { wanted } = this.#rules;
    if ([...before].some(([prefix, n]) => n > 0 && !now.get(prefix))) return true;
    return endedPrefixes(wanted, withChanges(wanted, before, now)).length > 0;
  }

  /** Returns whether the step is done. */
  async #step(rules: number, steps: number): Promise<boolean> {
    const blocker = await [() => this.#drainWrites(), () => this.#hintsLeft(), () => this.#compare()][steps]();
    if (rules === this.#rules.id) this.#own = { rules, steps: steps + Number(blocker === ''), blocker };
    return blocker === '';
  }

  async #drainWrites(): Promise<string> {
    const { disk, table, keyspaces, writes } = this.node;
    const { wanted } = this.#rules;
    for (const prefix of [...wanted.keys(), ...keyspaces.rows().map((row) => row.prefix)]) {
      const n = nOfKey(wanted, prefix);
      if (n > 0 && keyspaces.of(prefix).n !== n) return `where the strict keys do not have N = ${n}`;
    }
    if (this.parts.evicts()) return 'where keys are evicted';
    await new Promise<void>((resolve) =>
      table.whenUnlocked(
        () => true,
        () => writes.whenCompleted(resolve),
      ),
    );
    // This sync also makes the rules durable.
    return (await disk.sync()) ? '' : 'where the store fails';
  }

  #hintsLeft(): string {
    const { keyspaces, routes } = this.node;
    const moves = keyspaces.ns.some((n) => routes.own(n).some((partition) => routes.placement(partition, n).isMoving));
    return moves ? 'where partitions move' : this.parts.hasNoHints() ? '' : STEPS[1];
  }

  async #compare(): Promise<string> {
    const { disk, peers, replica } = this.node;
    if (![...this.#rules.bootstrapped.keys()].every(this.parts.isVoter)) return 'finding voters';
    if (this.hasFormerWrites) return RESOLVING;
    for (const peer of [...peers.values()]) if (!(await this.parts.compare(peer))) return STEPS[2];
    if ((await replica.writeDirty()) !== undefined || !(await disk.sync())) return 'where the store fails';
    return '';
  }

  async #publishConfigured(before: Prefixes, now: Prefixes, others: readonly Prefixes[]): Promise<string> {
    const { disk, hybridClock } = this.node;
    const wanted = withChanges(this.#rules.wanted, before, now, others);
    if (!areSame(wanted, this.#rules.wanted)) {
      await this.#publish(changedRules(this.#rules, this.isAgreed, wanted, hybridClock.next()));
    }
    this.#heldBack = this.#mayEnd(before, now) ? { before, now } : undefined;
    this.#unpublished = undefined;
    this.#read();
    disk.put(CONFIGURED, encode(PREFIXES, now));
    await disk.sync();
    return '';
  }

  #publish(rules: StrictRules): Promise<void> {
    this.node.world.log.info(
      { prefixes: JSON.stringify([...rules.wanted.keys()]) },
      'the strict keyspaces are changing',
    );
    return this.#change('rules', encode(RULES, rules));
  }

  /** Publishes a change. Nodes that miss it catch up later. */
  async #change(name: 'rules' | 'settled', text: Buffer): Promise<void> {
    const publishing = this.parts.replicatedConfig.change(new Map([[name, text]]));
    this.#read();
    await publishing;
  }

  #read(): void {
    const { state } = this.parts.replicatedConfig;
    if (state !== this.#configState) {
      const [rules, agreed] = ['rules', 'settled'].map((name) => state.versions.get(name)?.text);
      this.#rules = (rules && tryDecode(() => decode(RULES, rules))) ?? NO_RULES;
      this.#agreedId = (agreed && tryDecode(() => decode(U64, agreed))) ?? 0;
      this.#configState = state;
    }
    if (endedPrefixes(this.#rules.wanted, this.#configured).length === 0) this.#heldBack = undefined;
    if (this.#own.rules !== this.#rules.id) this.#own = { rules: this.#rules.id, steps: 0, blocker: '' };
    this.isOn = this.#rules.wanted.size + (this.#unpublished?.now.size ?? 0) > 0;
  }

  #nameOf(id: NodeId): string {
    const member = this.node.membership.nodes().find((each) => each.id === id);
    return member === undefined ? id : `${member.host}:${member.port}`;
  }
}
