/**
 * Clients write ever higher values to a few keys, delete them and read them, each request through any node, while several nodes at once
 * stand still for a moment, as by the collector of garbage: shorter than anybody would notice. No read may go back in time (`order.ts`).
 */

import type { Failure } from '../../cluster/failure.js';
import type { Session } from '../../cluster/routing/session.js';
import { decodeObject, type ObjectBytes } from '../../cluster/versioning/codec.js';
import type { Written } from '../../cluster/versioning/encoded.js';
import { isLive } from '../../cluster/versioning/object.js';
import { GENTLE } from './draw.js';
import { EPOCH_MS, type Tampering } from './machine.js';
import { ABSENT, type Access, wrongOrders } from './order.js';
import { Prng } from './prng.js';
import { DB } from './row-name.js';
import { ROW, SmallCluster, STRICT_ROW } from './small-cluster.js';
import { kills, pauses, wrongClocks } from './troubles.js';

export interface RisingOptions {
  readonly seed: number;
  /** For how long clients work, in simulated ms. */
  readonly durationMs: number;
  /** The clocks of machines, of some or of all, are set to times that are up to years off, from before they start on. */
  readonly wrongClocks?: boolean;
  /** Nodes are killed, one at a time, and started again. */
  readonly nodesDie?: boolean;
  readonly tampering?: Tampering;
}

export interface RisingResult {
  readonly violations: readonly string[];
  readonly events: number;
  readonly answered: number;
}

const NODES = 5;
const CLIENTS = 4;
const KEYS = 3;
const THINK_US_MAX = 8_000;
const NO_ANSWER: Failure = { code: 'OutcomeUnknown', reason: 'the node that was asked has died' };

export async function simulateRising(asked: RisingOptions): Promise<RisingResult> {
  const { seed, durationMs, wrongClocks: areClocksWrong = false, nodesDie = false, tampering = {} } = asked;
  const random = new Prng(seed);
  const jitterUs = random.pick([0, 2_000]);
  const small = new SmallCluster({
    nodes: NODES,
    random,
    jitterUs,
    keyspaces: [nodesDie ? STRICT_ROW : ROW],
    tampering,
  });
  const { cluster, scheduler, violations } = small;
  if (areClocksWrong) wrongClocks(small, random.fork());
  await small.open();
  const accesses: Access[] = [];
  let lastValue = 0;

  const act = (chance: Prng, name: number): void => {
    if (small.isOver) return;
    const machine = chance.pick(cluster.machines);
    const later = (): void => void scheduler.after(chance.below(THINK_US_MAX), undefined, () => act(chance, name));
    const key = `r${chance.below(KEYS)}`;
    const startUs = scheduler.nowUs;
    const { counters } = machine.node ?? {};
    const runsBefore = counters?.run_again ?? 0;
    const [kind, value, send] = draw(chance, key, () => `${++lastValue}`);
    const ended = ({ failure, object }: Answer = { failure: NO_ANSWER }): void => {
      const endUs = failure === undefined ? scheduler.nowUs : undefined;
      const read = kind === 'read' && failure === undefined ? shownValue(object, startUs) : value;
      const ranAgain = (counters?.run_again ?? 0) > runsBefore;
      accesses.push({ kind, key, value: read, startUs, endUs, ranAgain, by: `client ${name} at ${machine.host}` });
      later();
    };
    if (small.ask(machine, send, ended)) return;
    if (!nodesDie) throw new Error(`${machine.host} is down, though nothing ends it`);
    later();
  };
  for (let name = 0; name < CLIENTS; name++) act(random.fork(), name);
  if (nodesDie) kills(small, random.fork());
  pauses(small, random.fork());
  await small.live(durationMs);
  const answered = accesses.filter(({ endUs }) => endUs !== undefined).length;
  // Nodes know each other's time by messages, and clients can be faster than those.
  violations.push(...wrongOrders(accesses, GENTLE.temper.delayUs + jitterUs));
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

/** As a plain `GET` has it: of the newest sibling. */
function shownValue(object: ObjectBytes | undefined, nowUs: number): string {
  const newest = object === undefined ? undefined : decodeObject(object).siblings[0];
  if (newest === undefined || !isLive(newest, EPOCH_MS + nowUs / 1000)) return ABSENT;
  return newest.value.toString();
}
