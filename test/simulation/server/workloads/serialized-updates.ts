/** "A change of one key is atomic". Transfers, appends, increments and locks all go wrong if a key has two leaders. */
import {
  checkLocks,
  checkOperations,
  END_OF_TOKEN,
  type LockHold,
  type Operation,
} from '../../checkers/leader-checks.js';
import { type Client, itemsOf } from '../client.js';
import type { CreateWorkload } from '../run-workloads.js';
import type { Stage, Workload } from '../stage.js';
import { TRANSFER } from './counters.js';

/** These keys span several partitions. */
const ACCOUNTS = ['a0', 'a1', 'a2', 'a3', 'a4'];
const TEXTS = ['t0', 't1', 't2', 't3'];
const NUMBERS = ['n0', 'n1', 'n2', 'n3'];
const LOCKS = ['l0', 'l1'];
const HOLD_US_MAX = 20_000;
const RETRY_US = 50_000;
const UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";
const OUTCOMES = { ok: 'done', refused: 'nothing', unknown: 'unknown' } as const;

/** Lets a profile keep transfers away from faults under which a transaction need not be atomic. */
export interface Transfers {
  inFlight: number;
  arePaused: boolean;
}

export function serializedUpdates(transfers: Transfers): CreateWorkload {
  return function updates(stage) {
    return new SerializedUpdates(stage, transfers);
  };
}

class SerializedUpdates implements Workload {
  readonly #stage: Stage;
  readonly #transfers: Transfers;
  readonly #operations: Operation[] = [];
  readonly #holds: LockHold[] = [];

  constructor(stage: Stage, transfers: Transfers) {
    this.#stage = stage;
    this.#transfers = transfers;
  }

  step(client: Client): Promise<void> {
    const { random } = this.#stage;
    if (!this.#transfers.arePaused && random.chance(0.4))
      return random.chance(0.75) ? this.#transfer(client) : this.#checkSum(client);
    if (random.chance(0.5)) return this.#add(client, 'append', random.pick(TEXTS));
    if (random.chance(0.65)) return this.#add(client, 'increment', random.pick(NUMBERS));
    return this.#lock(client, random.pick(LOCKS));
  }

  async check(client: Client): Promise<string[]> {
    await this.#checkSum(client);
    const replies = await client.pipeline([...TEXTS, ...NUMBERS].map((key) => ['GET', key]));
    const final = new Map(replies.map(({ command, value }) => [`${command[1]}`, `${value ?? ''}`]));
    return [...checkOperations(this.#operations, final), ...checkLocks(this.#holds)];
  }

  async #transfer(client: Client): Promise<void> {
    const { random } = this.#stage;
    const from = random.pick(ACCOUNTS);
    const to = random.pick(ACCOUNTS.filter((account) => account !== from));
    this.#transfers.inFlight++;
    await client.call('EVAL', TRANSFER, 2, from, to, random.between(1, 1_000));
    this.#transfers.inFlight--;
  }

  async #checkSum(client: Client): Promise<void> {
    const balances = itemsOf((await client.multi(ACCOUNTS.map((account) => ['GET', account]))).value).map(Number);
    if (balances.reduce((sum, each) => sum + each, 0) !== 0) this.#stage.report(`wrong sum: ${balances}`);
  }

  async #add(client: Client, kind: Operation['kind'], key: string): Promise<void> {
    const token = `${this.#stage.unique('')}${END_OF_TOKEN}`;
    const reply = await (kind === 'append' ? client.call('APPEND', key, token) : client.call('INCR', key));
    const { sentUs: startUs, endedUs: endUs, machine, value } = reply;
    const outcome = OUTCOMES[reply.outcome];
    this.#operations.push({ kind, key, token, by: machine.host, startUs, endUs, outcome, reply: `${value}` });
  }

  async #lock(client: Client, key: string): Promise<void> {
    const stage = this.#stage;
    const { small } = stage.cluster;
    const token = stage.unique('holder');
    const { outcome, value, endedUs } = await client.call('SETNX', key, token);
    if (outcome === 'refused' || value === 0) return;
    await stage.sleep(stage.random.below(HOLD_US_MAX));
    if (outcome === 'ok') this.#holds.push({ key, by: client.machine.host, fromUs: endedUs, untilUs: stage.nowUs });
    // No other client can take the lock until this succeeds.
    while (!small.isOver) {
      const other = await stage.connect(small.machines);
      const unlocked = await other.call('EVAL', UNLOCK, 1, key, token);
      other.close();
      if (unlocked.outcome === 'ok') return;
      await stage.sleep(RETRY_US);
    }
  }
}
