/**
 * A node releases its share as a slow node does, and regains it step by step. That is no fault, so all checks apply.
 * The steps are seconds apart, so clients work only around them.
 */
import assert from 'node:assert/strict';
import { LeaderSelection } from '../../../../cluster/quorum/eligibility/leader-selection.js';
import { SHARE } from '../../../../cluster/quorum/eligibility/limits.js';
import { leadersAt } from '../../checkers/leaks.js';
import type { Machine } from '../../world/machine.js';
import type { Prng } from '../../world/prng.js';
import { type Command, itemsOf, type Reply } from '../client.js';
import type { Configuration } from '../configuration.js';
import { type Burst, stallOutput } from '../faults.js';
import type { Stage } from '../stage.js';

const CACHE_PREFIX = 'cache:';
const LEAD_IN_US_MAX = 6_000;
const STALL_US = 20_000;
/** Too short for the node to count as stalled or unreachable. */
const PAUSE_US = 400_000;
const REPLY_US_MAX = 250_000;
const BURST_CHANCE = 0.15;
const KEY_SEARCH_MAX = 50;
const COUNTERS = 6;
const CACHE_COUNTERS = 2;
const TRANSACTIONS = 2;

/** Half of the configurations get a second keyspace with R + W <= N, often with the same N as the first. */
export function withCacheKeyspace(random: Prng, configuration: Configuration): Configuration {
  const { keyspace } = configuration;
  const n = Math.max(2, random.pick([2, keyspace.n]));
  const cacheKeyspace = { ...keyspace, prefix: CACHE_PREFIX, n, r: 1, w: 1 };
  return random.chance(0.5) ? { ...configuration, cacheKeyspace } : configuration;
}

export async function changeShare(stage: Stage, burst: Burst): Promise<void> {
  const { focus, random } = stage;
  const leaders = leadersAt(focus);
  assert(leaders instanceof LeaderSelection);
  const counters = [new Counters(stage, 's', COUNTERS)];
  if (stage.configuration.cacheKeyspace) counters.push(new Counters(stage, CACHE_PREFIX, CACHE_COUNTERS));
  const incrementAtFocus = () => Promise.all(counters.map((each) => each.increment(focus)));
  const others = stage.origins.filter((origin) => origin !== focus);
  if (others.length === 0) return;
  const { own } = leaders;
  const setClaims = own.setClaims.bind(own);
  /** The announcement comes while another node's transactions are in flight, and that node is the last to learn of it. */
  const announce = async (claimed: readonly string[], hasBurst: boolean): Promise<void> => {
    const other = random.pick(others);
    const running = [hasBurst && burst(), ...counters.map((each) => each.transact(other))];
    await stage.sleep(random.below(LEAD_IN_US_MAX));
    stallOutput(stage, other, STALL_US);
    stage.cluster.small.cluster.network.stall(focus.host, other.host, STALL_US);
    setClaims(claimed);
    await Promise.all([...running, incrementAtFocus()]);
  };
  const changes: Promise<void>[] = [];
  own.setClaims = (claimed) => {
    changes.push(announce(claimed, changes.length === 0 || random.chance(BURST_CHANCE)));
  };

  await incrementAtFocus();
  leaders.setSlow(true);
  await Promise.all(changes);
  await checkProgress(stage, others);
  leaders.setSlow(false);
  await stage.until(() => leaders.mayClaim);
  own.setClaims = setClaims;
  await Promise.all(changes);
  assert(
    !own.share.isAllowed || changes.length >= SHARE.steps.length,
    'the run did not notice the changes of the share',
  );
}

/** Writes through the other nodes must not wait for the slow node, if those nodes have a quorum. */
async function checkProgress(stage: Stage, others: readonly Machine[]): Promise<void> {
  const { configuration, focus } = stage;
  const { n, r, w } = configuration.keyspace;
  if (n < 3 || Math.max(r, w) >= n) return;
  const keys = [...stage.keys('s', 2), ...stage.keys('s', 2)];
  const commands = keys.map((key, at): Command => (at % 2 === 0 ? ['SET', key, at] : ['INCR', key]));
  const send = (): Promise<Reply[]> =>
    Promise.all(others.flatMap((machine) => commands.map((command) => stage.callAt(machine, command))));
  // The new leaders need one confirmation from the slow node.
  await send();
  focus.freeze(PAUSE_US);
  const [replies] = await Promise.all([send(), stage.sleep(PAUSE_US)]);
  const late = replies.find(({ sentUs, endedUs }) => endedUs - sentUs > REPLY_US_MAX);
  if (late === undefined) return;
  const { command, machine, sentUs, endedUs } = late;
  stage.report(`waited for a slow node: ${command.join(' ')} took ${endedUs - sentUs} µs through ${machine.host}`);
}

/**
 * A few counters that the node leads. No increment may return a value twice. With small quorums, that holds only
 * because the keys keep their leader.
 */
class Counters {
  readonly #keys: readonly string[];
  readonly #seen = new Set<string>();

  constructor(
    private readonly stage: Stage,
    private readonly prefix: string,
    count: number,
  ) {
    const names = Array.from({ length: KEY_SEARCH_MAX }, () => stage.unique(prefix));
    this.#keys = names.filter((key) => stage.leaderOf(key) === stage.focus).slice(0, count);
  }

  increment(machine: Machine): Promise<unknown> {
    const { stage } = this;
    return Promise.all(
      this.#keys.map(async (key) => this.#record(key, (await stage.callAt(machine, ['INCR', key])).value)),
    );
  }

  /** A second key often has another leader, so that the transactions need remote locks. */
  transact(machine: Machine): Promise<unknown> {
    const { prefix, stage } = this;
    const repeat = async (key: string): Promise<void> => {
      const client = await stage.connect([machine]);
      for (let left = TRANSACTIONS; left > 0; left--) {
        const { value } = await client.multi([key, stage.unique(prefix)].map((name) => ['INCR', name]));
        this.#record(key, itemsOf(value)[0]);
      }
      client.close();
    };
    return Promise.all(this.#keys.map(repeat));
  }

  #record(key: string, count: unknown): void {
    const result = `${key} = ${count}`;
    if (this.#seen.has(result)) this.stage.report(`lost increment: two clients got ${result}`);
    this.#seen.add(result);
  }
}
