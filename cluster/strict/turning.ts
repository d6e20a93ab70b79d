/**
 * How keys become strict. A node whose configuration has changed tells all others the new rules. From then on no node serves these keys the other way.
 * Each takes three steps, the next one when all have taken the one before. Then the keys are served.
 */

import { readable } from '../bytes/byte-fields.js';
import { decode, encode, U64 } from '../bytes/codecs.js';
import type { SharedTexts } from '../replicated-config/shared-texts.js';
import type { TextState } from '../replicated-config/text-state.js';
import type { Address } from '../ring/address.js';
import { ownerKey } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import type { Founding } from './begin-epoch.js';
import type { StrictRows } from './disk.js';
import { LOOK_MS, TURNING_LOOK_MS } from './limits.js';
import type { TurningTold } from './questions.js';
import {
  areSame,
  changedRules,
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

/** What a turning needs of its node. */
export interface TurningParts {
  readonly texts: SharedTexts;
  readonly evicts: () => boolean;
  /** Whether this node has nothing to bring to others. */
  readonly hasNoHints: () => boolean;
  /** Resolves to whether the two have the same rows. */
  readonly compare: (peer: Peer) => Promise<boolean>;
  /** Resolves to whether all places with this N that this node leads have an epoch. */
  readonly found: (n: number) => Promise<boolean>;
  /** Is told when keys have become strict. */
  readonly turned: () => Promise<void>;
}

const STEPS = ['ending writes under way', 'delivering hints', 'comparing replicas'] as const;
const CONFIGURED = 'configured';

export class Turning implements Founding {
  /** HOT PATH. Whether any key is strict. */
  isOn = false;
  /** What this node waits for, in words. '': nothing. */
  waitsFor = '';
  #rules = NO_RULES;
  /** The last rules on which all nodes have agreed. */
  #settled = 0;
  #texts: TextState | undefined;
  /** The configuration, and the one before, until the rules have its changes. */
  #unshared: { readonly before: Prefixes; readonly now: Prefixes } | undefined;
  #own: Omit<TurningTold, 'configured'> = { rules: 0, steps: 0, hindrance: '' };

  /** Throws `MalformedFields`. */
  constructor(
    private readonly node: StrictNode,
    private readonly parts: TurningParts,
    rows: StrictRows,
  ) {
    const row = rows.get(CONFIGURED);
    const [before, now] = [row === undefined ? NO_PREFIXES : decode(PREFIXES, row), prefixesOf(node.keyspaces.rows())];
    this.#unshared = areSame(before, now) ? undefined : { before, now };
    parts.texts.onHeard(() => this.#read());
    node.calls.on(node.questions.turning, () => ({ ...this.#own, configured: now }));
    this.#read();
  }

  get rules(): StrictRules {
    return this.#rules;
  }

  get isSettled(): boolean {
    return this.#settled === this.#rules.id || this.#rules.founded.size === 0;
  }

  /** The strict prefixes, also those of this node's configuration that others do not know yet. */
  get prefixes(): Prefixes {
    return withChanges(this.#rules.wanted, NO_PREFIXES, this.#unshared?.now ?? NO_PREFIXES);
  }

  /** HOT PATH. Whether the key is not to be served the other way. */
  covers(address: Address): boolean {
    if (!this.isOn) return false;
    const key = ownerKey(address);
    return nOfKey(this.#rules.wanted, key) > 0 || (this.#unshared !== undefined && nOfKey(this.#unshared.now, key) > 0);
  }

  /** HOT PATH. Whether a key (binary string) is strict by now. */
  serves(key: string): boolean {
    const { before, wanted } = this.#rules;
    const { n } = this.node.keyspaces.of(key);
    return nOfKey(wanted, key) === n && (this.isSettled || before.every((prefixes) => nOfKey(prefixes, key) === n));
  }

  foundedAt(n: number): number {
    return this.#rules.founded.get(n) ?? 0;
  }

  isFounding(n: number): boolean {
    return this.foundedAt(n) > this.#settled;
  }

  /** Gives all places their first voters again. */
  async beginAnew(): Promise<void> {
    await this.#share(changedRules(NO_RULES, true, this.#rules.wanted, this.node.hybridClock.next()));
  }

  async run(): Promise<void> {
    let hasTurned = false;
    do {
      while (this.#unshared !== undefined || !this.isSettled) {
        hasTurned = true;
        this.waitsFor = await this.#goOn();
        if (this.waitsFor !== '' && !(await this.node.pause.sleep(TURNING_LOOK_MS))) return;
      }
      this.waitsFor = '';
      if (hasTurned && this.#own.steps === STEPS.length) await this.parts.turned();
      hasTurned = false;
    } while (await this.node.pause.sleep(LOOK_MS));
  }

  /** Returns what it has to wait for. */
  async #goOn(): Promise<string> {
    const { calls, membership, questions, self } = this.node;
    const { id } = this.#rules;
    const all = new Map<NodeId, TurningTold | undefined>();
    const asked = membership.nodes().map((member) => [member.id, null] as const);
    await calls.gather(questions.turning, asked, (reply, who) => all.set(who, reply?.answer));
    if (id !== this.#rules.id) return '';
    const [absent] = [...all].find(([, told]) => told?.rules !== id) ?? [];
    // Only all nodes together can say that there are no rules.
    const others = [...all].flatMap(([who, told]) => (who === self ? [] : (told ?? [])));
    const isKnown =
      absent === undefined || (id !== 0 && others.length > 0 && others.every(({ rules }) => rules === id));
    const { before, now } = this.#unshared ?? {};
    // And that nobody has a prefix any more.
    const takesAway = [...(before ?? [])].some(([prefix, n]) => n > 0 && !now?.get(prefix));
    if (before && now && (takesAway ? absent === undefined : isKnown)) {
      return this.#shareConfigured(
        before,
        now,
        others.map(({ configured }) => configured),
      );
    }
    if (absent !== undefined) {
      await this.parts.texts.hearAll();
      return `${this.#nameOf(absent)} is down, or has not received the change yet`;
    }
    const steps = Math.min(...Array.from(all.values(), (told) => told?.steps ?? 0));
    if (steps === STEPS.length) {
      await this.#change('settled', encode(U64, id));
      return '';
    }
    if (this.#own.steps === steps && (await this.#step(id, steps))) return '';
    const [slowest = self, told] = [...all].find(([, each]) => each?.steps === steps) ?? [];
    return `${this.#nameOf(slowest)} is at step ${steps + 1} of ${STEPS.length}, ${told?.hindrance || STEPS[steps]}`;
  }

  /** Returns whether the step is done. */
  async #step(rules: number, steps: number): Promise<boolean> {
    const hindrance = await [() => this.#endWrites(), () => this.#hintsLeft(), () => this.#compare()][steps]();
    if (rules === this.#rules.id) this.#own = { rules, steps: steps + Number(hindrance === ''), hindrance };
    return hindrance === '';
  }

  async #endWrites(): Promise<string> {
    const { disk, table, keyspaces, writes } = this.node;
    const other = [...this.#rules.wanted].find(([prefix, n]) => n > 0 && keyspaces.of(prefix).n !== n);
    if (other !== undefined) return `where the strict keys do not have N = ${other[1]}`;
    if (this.parts.evicts()) return 'where keys are evicted';
    await new Promise<void>((resolve) =>
      table.whenUnlocked(
        () => true,
        () => writes.whenAnswered(resolve),
      ),
    );
    // With it the rules are on the disk.
    return (await disk.sync()) ? '' : 'where the store fails';
  }

  #hintsLeft(): string {
    const { keyspaces, routes } = this.node;
    const moves = keyspaces.ns.some((n) => routes.own(n).some((partition) => routes.placement(partition, n).inMotion));
    return moves ? 'where partitions move' : this.parts.hasNoHints() ? '' : STEPS[1];
  }

  async #compare(): Promise<string> {
    const { disk, peers, replica } = this.node;
    for (const peer of [...peers.values()]) if (!(await this.parts.compare(peer))) return STEPS[2];
    if ((await replica.writeDirty()) !== undefined || !(await disk.sync())) return 'where the store fails';
    for (const n of this.#rules.founded.keys()) if (!(await this.parts.found(n))) return 'finding voters';
    return '';
  }

  async #shareConfigured(before: Prefixes, now: Prefixes, others: readonly Prefixes[]): Promise<string> {
    const { disk, hybridClock } = this.node;
    const wanted = withChanges(this.#rules.wanted, before, now, others);
    if (!areSame(wanted, this.#rules.wanted)) {
      await this.#share(changedRules(this.#rules, this.isSettled, wanted, hybridClock.next()));
    }
    this.#unshared = undefined;
    this.#read();
    disk.put(CONFIGURED, encode(PREFIXES, now));
    await disk.sync();
    return '';
  }

  #share(rules: StrictRules): Promise<void> {
    this.node.world.log.info({ prefixes: JSON.stringify([...rules.wanted.keys()]) }, 'the strict keyspaces change');
    return this.#change('rules', encode(RULES, rules));
  }

  /** Nodes that miss it hear of it later. */
  async #change(name: 'rules' | 'settled', text: Buffer): Promise<void> {
    const telling = this.parts.texts.change(new Map([[name, text]]));
    this.#read();
    await telling;
  }

  #read(): void {
    const { state } = this.parts.texts;
    if (state !== this.#texts) {
      const [rules, settled] = ['rules', 'settled'].map((name) => state.versions.get(name)?.text);
      this.#rules = (rules && readable(() => decode(RULES, rules))) ?? NO_RULES;
      this.#settled = (settled && readable(() => decode(U64, settled))) ?? 0;
      this.#texts = state;
    }
    if (this.#own.rules !== this.#rules.id) this.#own = { rules: this.#rules.id, steps: 0, hindrance: '' };
    this.isOn = this.#rules.wanted.size + (this.#unshared?.now.size ?? 0) > 0;
  }

  #nameOf(id: NodeId): string {
    const member = this.node.membership.nodes().find((each) => each.id === id);
    return member === undefined ? id : `${member.host}:${member.port}`;
  }
}
