import type { Machine } from '../world/machine.js';
import type { Prng } from '../world/prng.js';
import { Client, type Command, type Reply } from './client.js';
import { type Configuration, survivesLeaderChange } from './configuration.js';
import { type Fault, type FaultKind, isCausedByFault, replyViolation } from './reply-checker.js';
import type { ServerCluster } from './server-cluster.js';

const POLL_US = { min: 2_000, max: 50_000 };
const TRACED_LENGTH_MAX = 300;
const KEY_SEARCH_MAX = 200;

export const RESTRICTED_USER = { name: 'restricted', password: 'password' };

/** Sends commands and checks the promises of one section of `guarantees.md`. It sees only replies. */
export interface Workload {
  /** Runs before the first fault. */
  prepare?(client: Client): Promise<unknown>;
  /** Many steps run concurrently, each on a new connection. */
  step(client: Client): Promise<unknown>;
  /** Runs when the cluster has recovered, and returns the violations. */
  check?(client: Client): Promise<string[]>;
}

export class Stage {
  readonly faults: Fault[] = [];
  /** The advances of time so far: when each took effect, and the sum that it reached. */
  readonly advances: { readonly atUs: number; readonly totalMs: number }[] = [];
  /** Whether each key has one leader at a time, which knows all acknowledged writes. */
  readonly isOrdered: boolean;
  /** Leads more keys, and suffers more faults, than the other machines. */
  readonly focus: Machine;
  readonly origins: Machine[];
  /** Set while a profile injects faults, which `faults` does not list. Says whether they may cause this error. */
  excuses: ((reply: Reply) => boolean) | undefined;
  /** False if the workload judges all error replies itself. */
  checksErrors = true;
  /** Set if keys may get another leader without a fault. */
  movesLeaders = false;
  /** How many commands and transactions have succeeded. */
  successes = 0;
  /** A reply that takes longer is a violation, even during a fault. */
  replyUsMax = Number.POSITIVE_INFINITY;
  readonly #clients: Client[] = [];
  #uniqueCount = 0;

  constructor(
    readonly cluster: ServerCluster,
    readonly configuration: Configuration,
    readonly random: Prng,
    faults: readonly FaultKind[],
    mayPartition = false,
  ) {
    const { machines } = cluster.small;
    // A lost link changes no leader.
    const losesOnlyLinks = faults.every((kind) => kind === 'link loss');
    // Two nodes that fail together may be the only ones with a write that is in doubt.
    const losesSeveral = configuration.nodes > (configuration.zones ?? configuration.machines ?? configuration.nodes);
    this.isOrdered = !mayPartition && (losesOnlyLinks || (survivesLeaderChange(configuration) && !losesSeveral));
    this.focus = random.pick(machines);
    this.origins = machines.slice(0, configuration.origins);
  }

  get nowUs(): number {
    return this.cluster.small.scheduler.nowUs;
  }

  /** Describes the commands that have no reply yet. */
  get awaited(): string[] {
    return this.#clients.flatMap(({ awaited, machine }) => (awaited ? `${machine.host} ${shown(awaited)}` : []));
  }

  report(violation: string): void {
    this.cluster.small.trace.line('checker', violation);
    this.cluster.small.violations.push(violation);
  }

  /** The faults from which the cluster had not recovered at `sinceUs`, or that began later. */
  faultsSince(sinceUs: number): Fault[] {
    return this.faults.filter(({ recoveredUs }) => recoveredUs >= sinceUs);
  }

  isHealthySince(sinceUs: number): boolean {
    return this.excuses === undefined && this.faultsSince(sinceUs).length === 0;
  }

  /** Returns a word that differs from all earlier ones. */
  unique(prefix: string): string {
    return `${prefix}${++this.#uniqueCount}`;
  }

  /** Returns a random part of `all`, so that a run concentrates on a few kinds of request (swarm testing). */
  someOf<T>(all: readonly T[]): T[] {
    return Array.from({ length: this.random.pick([1, 2, all.length]) }, () => this.random.pick(all));
  }

  /**
   * Returns new key names. They share a hash tag or a pattern's match, or have the focus as their leader, or are placed
   * at random.
   */
  keys(prefix: string, count: number): string[] {
    const { random, focus } = this;
    const placement = random.pick(['tag', 'focus', 'focus', 'anywhere', 'anywhere']);
    const form = random.pick(['{#}', 'group:#:']);
    const draw = (): string => form.replace('#', `${random.below(1_000)}`);
    const ledByFocus = (): string => {
      let tag = draw();
      for (let left = KEY_SEARCH_MAX; left > 0 && this.leaderOf(tag) !== focus; left--) tag = draw();
      return tag;
    };
    const shared = ledByFocus();
    const tagOf = (): string => (placement === 'tag' ? shared : placement === 'focus' ? ledByFocus() : draw());
    return Array.from({ length: count }, () => `${tagOf()}${this.unique(prefix)}`);
  }

  /** The key's leader in a healthy cluster. */
  leaderOf(key: string): Machine {
    return this.cluster.small.cluster.primariesOf(key, 1)[0];
  }

  /** Connects to one of `machines`, as soon as one accepts clients. */
  async connect(machines: readonly Machine[] = this.origins): Promise<Client> {
    const running = () => machines.flatMap((machine) => this.cluster.serverOn(machine) ?? []);
    while (running().length === 0) await this.until(() => running().length > 0);
    const name = this.unique('c');
    const { scheduler } = this.cluster.small;
    const client = new Client(scheduler, this.random.pick(running()), (reply) => this.#onReply(name, reply));
    this.#clients.push(client);
    return client;
  }

  /** Like `connect`, but half of the clients log in as the restricted user, if there is one. */
  async connectUser(machines: readonly Machine[] = this.origins): Promise<Client> {
    const client = await this.connect(machines);
    const { name, password } = RESTRICTED_USER;
    if (this.configuration.hasRestrictedUser && this.random.chance(0.5)) await client.call('AUTH', name, password);
    return client;
  }

  connectUsers(count: number): Promise<Client[]> {
    return Promise.all(Array.from({ length: count }, () => this.connectUser()));
  }

  /** Sends one command on a connection of its own. */
  async callAt(machine: Machine, command: Command): Promise<Reply> {
    const client = await this.connect([machine]);
    const reply = await client.call(...command);
    client.close();
    return reply;
  }

  /** Returns the items of a reply, and reports a violation unless all nodes give the same. */
  async readEverywhere(...command: Command): Promise<string[]> {
    const replies = await Promise.all(this.cluster.small.machines.map((machine) => this.callAt(machine, command)));
    const all = replies.map(({ value }) => [value ?? []].flat(3).map(String));
    const texts = all.map((items) => `${command[0] === 'LRANGE' ? items : items.toSorted()}`);
    if (new Set(texts).size > 1) this.report(`nodes disagree: ${shown(command)}`);
    return all[0];
  }

  sleep(us: number): Promise<void> {
    return new Promise((resolve) => void this.cluster.small.scheduler.after(us, undefined, resolve));
  }

  async until(condition: () => boolean, timeoutUs = Number.POSITIVE_INFINITY): Promise<void> {
    const deadlineUs = this.nowUs + timeoutUs;
    for (let us = POLL_US.min; !condition() && this.nowUs < deadlineUs; us = Math.min(2 * us, POLL_US.max))
      await this.sleep(us);
  }

  /** Returns undefined if `promise` has not resolved after `us`. */
  within<T>(us: number, promise: Promise<T>): Promise<T | undefined> {
    return Promise.race([promise, this.sleep(us).then(() => undefined)]);
  }

  #onReply(client: string, reply: Reply): void {
    const { machine, command, sentUs, error, value } = reply;
    const text = `${client} ${shown(command)} (sent at ${sentUs} µs): ${error ?? shown([JSON.stringify(value)])}`;
    this.cluster.small.trace.line(machine.host, text);
    if (error === undefined && value !== 'QUEUED' && command[0] !== 'MULTI') this.successes++;
    if (reply.endedUs - sentUs > this.replyUsMax) this.report(`late reply: ${machine.host} ${text}`);
    if (!this.checksErrors || (this.excuses?.(reply) && isCausedByFault(reply))) return;
    const kind = error && replyViolation(reply, this.faultsSince(sentUs), this.configuration);
    if (kind) this.report(`${kind}: ${machine.host} ${text}`);
  }
}

/** Values are padded with dots, which are left out. */
function shown(words: Command): string {
  return words
    .join(' ')
    .replaceAll(/\.{4,}|\s+/g, ' ')
    .slice(0, TRACED_LENGTH_MAX);
}
