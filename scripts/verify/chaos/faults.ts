/** Temporary faults that can be injected into a node. */
import type { Prng } from '../../../test/simulation/world/prng.js';
import { sendCommand } from '../../harness/processes/send-command.js';
import type { Target } from './target.js';

/** `begin` injects the fault and `end` removes it. Each resolves once its step is complete. */
export interface Fault {
  readonly text: string;
  readonly begin: () => Promise<unknown>;
  readonly end: () => Promise<unknown>;
}

export type FaultFactory = (target: Target, others: readonly Target[], ms: number, prng: Prng) => Fault;

interface FaultKind {
  /** Relative probability of choosing this fault. */
  readonly weight: number;
  readonly make: FaultFactory;
}

const KINDS: readonly FaultKind[] = [
  { weight: 4, make: kill },
  { weight: 2, make: stop },
  { weight: 4, make: freeze },
  { weight: 4, make: dropLink },
  { weight: 2, make: isolate },
  { weight: 1, make: failStore },
  { weight: 2, make: skewClock },
];

/** Picks a random fault for `target` that will last `ms`. */
export function randomFault(target: Target, others: readonly Target[], ms: number, prng: Prng): Fault {
  let draw = prng.below(KINDS.reduce((sum, { weight }) => sum + weight, 0));
  for (const { weight, make } of KINDS) {
    draw -= weight;
    if (draw < 0) return make(target, others, ms, prng);
  }
  throw new Error('the draw is below the sum of all weights');
}

export function kill(target: Target): Fault {
  return { text: 'kill -9', begin: () => target.kill(), end: async () => target.launch() };
}

export function stop(target: Target): Fault {
  return { text: 'clean stop', begin: () => target.stop(), end: async () => target.launch() };
}

export function freeze({ process }: Target): Fault {
  return {
    text: 'SIGSTOP',
    begin: async () => process.signal('SIGSTOP'),
    end: async () => process.signal('SIGCONT'),
  };
}

function dropLink({ port }: Target, others: readonly Target[], ms: number, prng: Prng): Fault {
  const peer = prng.pick(others);
  const direction = prng.pick(['in', 'out', 'both']);
  const begin = () => dropPeer(port, peer.id, direction, ms);
  return { text: `drop ${direction} ${peer.port}`, begin, end: noop };
}

function isolate({ port }: Target, others: readonly Target[], ms: number, prng: Prng): Fault {
  const direction = prng.pick(['in', 'out', 'both']);
  const begin = () => Promise.all(others.map(({ id }) => dropPeer(port, id, direction, ms)));
  return { text: `drop ${direction} all`, begin, end: noop };
}

/**
 * Drops traffic on a peer link. Does nothing if the node does not know the peer, which may have left or only just
 * joined.
 */
async function dropPeer(port: number, id: string, direction: string, ms: number): Promise<void> {
  try {
    await sendCommand(port, 'DEBUG', 'PEER-DROP', id, direction, String(ms));
  } catch (error) {
    if (!(error instanceof Error && error.message.includes('no other node has this id'))) throw error;
  }
}

function failStore({ port }: Target, _others: readonly Target[], ms: number, prng: Prng): Fault {
  const direction = prng.pick(['reads', 'writes', 'both']);
  const begin = () => sendCommand(port, 'DEBUG', 'STORE-FAIL', direction, String(ms));
  return { text: `store fails (${direction})`, begin, end: noop };
}

/** Skews the node's clock by minutes or years. A restart of the node also resets the skew. */
function skewClock({ port }: Target, _others: readonly Target[], _ms: number, prng: Prng): Fault {
  const aheadMs = prng.pick([-1, 1]) * prng.pick([600_000, 100_000_000_000]);
  const set = (ms: number) => sendCommand(port, 'DEBUG', 'CLOCK-AHEAD', String(ms));
  return { text: `clock ${aheadMs} ms off`, begin: () => set(aheadMs), end: () => set(0) };
}

async function noop(): Promise<void> {
  // The fault expires on the node automatically.
}
