/**
 * Clients write increasing values to a few keys, delete them and read them, each request through a random node.
 * Meanwhile several nodes pause at once, as in a GC pause, too briefly for failure detection. No read may go back in
 * time (`read-order.ts`).
 */

import type { Failure } from '../../../cluster/failure.js';
import type { Session } from '../../../cluster/routing/session.js';
import type { Written } from '../../../cluster/versioning/codec.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/versioning/codec.js';
import { isLive } from '../../../cluster/versioning/object.js';
import { ABSENT, type Access, checkReadOrder } from '../checkers/read-order.js';
import { kills, pauses, wrongClocks } from '../fixtures/fault-injectors.js';
import { ROW, SmallCluster, STRICT_ROW } from '../fixtures/small-cluster.js';
import { GENTLE } from '../random/random-config.js';
import { EPOCH_MS, type Tampering } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';

export interface MonotonicReadsOptions {
  readonly seed: number;
  /** How long the clients run, in simulated ms. */
  readonly durationMs: number;
  /** Skews the clocks of some or all machines by up to years, starting before the nodes boot. */
  readonly wrongClocks?: boolean;
  /** Kills and restarts nodes, one at a time. */
  readonly nodesDie?: boolean;
  readonly protocolVersionMax?: number;
  readonly tampering?: Tampering;
}

export interface MonotonicReadsResult {
  readonly violations: readonly string[];
  readonly events: number;
  readonly answered: number;
}

const NODES = 5;
const CLIENTS = 4;
const KEYS = 3;
const THINK_US_MAX = 8_000;
const NO_ANSWER: Failure = { code: 'OutcomeUnknown', reason: 'the node that was asked has died' };

export async function simulateMonotonicReads(options: MonotonicReadsOptions): Promise<MonotonicReadsResult> {
  const { seed, durationMs, wrongClocks: areClocksWrong = false, nodesDie = false, tampering = {} } = options;
  const random = new Prng(seed);
  const jitterUs = random.pick([0, 2_000]);
  const small = new SmallCluster({
    nodes: NODES,
    random,
    jitterUs,
    keyspaces: [nodesDie ? STRICT_ROW : ROW],
    protocolVersionMax: options.protocolVersionMax,
    tampering,
  });
  const { cluster, scheduler, violations } = small;
  if (areClocksWrong) wrongClocks(small, random.fork());
  await small.open();
  const accesses: Access[] = [];
  let lastValue = 0;

  const act = (rng: Prng, name: number): void => {
    if (small.isOver) return;
    const machine = rng.pick(cluster.machines);
    const later = (): void => void scheduler.after(rng.below(THINK_US_MAX), undefined, () => act(rng, name));
    const key = `r${rng.below(KEYS)}`;
    const startUs = scheduler.nowUs;
    const { counters } = machine.node ?? {};
    const runsBefore = counters?.run_again ?? 0;
    const [kind, value, send] = draw(rng, key, () => `${++lastValue}`);
    const ended = ({ failure, object }: Answer = { failure: NO_ANSWER }): void => {
      const endUs = failure === undefined ? scheduler.nowUs : undefined;
      const read = kind === 'read' && failure === undefined ? shownValue(object, startUs) : value;
      const wasRetried = (counters?.run_again ?? 0) > runsBefore;
      accesses.push({ kind, key, value: read, startUs, endUs, wasRetried, by: `client ${name} at ${machine.host}` });
      later();
    };
    if (small.request(machine, send, ended)) return;
    if (!nodesDie) throw new Error(`${machine.host} is down although no fault kills it`);
    later();
  };
  for (let name = 0; name < CLIENTS; name++) act(random.fork(), name);
  if (nodesDie) kills(small, random.fork());
  pauses(small, random.fork());
  await small.runFor(durationMs);
  const answered = accesses.filter(({ endUs }) => endUs !== undefined).length;
  // Allow for one message delay: nodes learn each other's time from messages, which a client can outrun.
  violations.push(...checkReadOrder(accesses, GENTLE.networkProfile.delayUs + jitterUs));
  return { violations, events: scheduler.executed, answered };
}

interface Answer {
  readonly failure: Failure | undefined;
  readonly object?: ObjectBytes | undefined;
}
type Drawn = readonly [
  kind: Access['kind'],
  value: string,
  send: (session: Session, answer: (answer: Answer) => void) => void,
];

function draw(random: Prng, key: string, next: () => string): Drawn {
  const name = Buffer.from(key);
  const dice = random.below(10);
  if (dice < 4) {
    return [
      'read',
      ABSENT,
      (session, answer) =>
        session.get(session.addressOf(DB, name), undefined, (_s, failure, object) => answer({ failure, object })),
    ];
  }
  if (dice === 4) {
    const change = { kind: 'delete', context: undefined } as const;
    return [
      'write',
      ABSENT,
      (session, answer) =>
        session.modify(session.addressOf(DB, name), change, undefined, (_s, failure) => answer({ failure })),
    ];
  }
  const value = next();
  const text = Buffer.from(value);
  if (dice === 5) {
    const change = {
      kind: 'set',
      condition: 'always',
      keepExpiry: true,
      expiryMs: 0,
      value: text,
      context: undefined,
      returnsPrevious: false,
    } as const;
    return [
      'write',
      value,
      (session, answer) =>
        session.modify(session.addressOf(DB, name), change, undefined, (_s, failure) => answer({ failure })),
    ];
  }
  const written: Written = { tombstone: false, expiryMs: 0, value: text };
  return [
    'write',
    value,
    (session, answer) =>
      session.put(session.addressOf(DB, name), undefined, written, undefined, (_s, failure) => answer({ failure })),
  ];
}

/** Returns the value of the newest sibling, as `GET` does. */
function shownValue(object: ObjectBytes | undefined, nowUs: number): string {
  const newest = object === undefined ? undefined : decodeObject(object).siblings[0];
  if (newest === undefined || !isLive(newest, EPOCH_MS + nowUs / 1000)) return ABSENT;
  return newest.value.toString();
}
