/**
 * Fault cases that could give a key two leaders at once. During each, clients on all nodes run transfers, appends,
 * increments and locks on the same keys (`serialized-updates.ts`). Every node is the first primary of some keys, a
 * later primary of others, and a fallback for the rest.
 */

import { Scenario } from '../../fixtures/scenario.js';
import { Prng } from '../../world/prng.js';
import type { Stage } from '../stage.js';
import { serializedUpdates } from '../workloads/serialized-updates.js';
import { LEADER_LOAD } from './leader-events.js';
import { runProfile, underLoad } from './run-profile.js';

const SECOND_MS = 1_000;
/** Makes updates reach some nodes later than others. */
const JITTER_US = 2_000;

export interface FaultCase {
  /** Default: 5. */
  readonly nodes?: number;
  readonly unreplicatedPrefixes?: readonly string[];
  /** Runs before the clients start. */
  readonly before?: (scenario: Scenario) => Promise<void>;
  readonly inject: (scenario: Scenario, stage: Stage) => Promise<void>;
  /** Whether clients may get errors. */
  readonly mayFail?: boolean;
  /**
   * Set to false to disable money transfers. A transaction on a partitioned node may complete after the other nodes
   * have moved on.
   */
  readonly transfer?: boolean;
}

export const FAULT_CASES: Readonly<Record<string, FaultCase>> = {
  'while a node joins and some peers learn of it late': {
    nodes: 3,
    async inject(scenario) {
      scenario.slow(scenario.node(3));
      scenario.join();
      await scenario.sleep(3 * SECOND_MS);
    },
  },
  'while a node takes over partitions from a stalled peer that becomes eligible before its links leave probation': {
    nodes: 3,
    mayFail: true,
    async inject(scenario) {
      scenario.join();
      await scenario.sleep(0.6 * SECOND_MS);
      scenario.node(3).freeze(1.2 * SECOND_MS * 1_000);
      await scenario.sleep(2.5 * SECOND_MS);
    },
  },
  'while two nodes join at once': {
    nodes: 3,
    async inject(scenario) {
      scenario.join();
      scenario.join();
      await scenario.sleep(3 * SECOND_MS);
    },
  },
  'while a node joins and some keys have only one replica': {
    nodes: 3,
    unreplicatedPrefixes: ['a1', 't1', 'n1', 'l1'],
    async inject(scenario) {
      scenario.join();
      await scenario.sleep(3 * SECOND_MS);
    },
  },
  'while a node leaves': {
    async inject(scenario) {
      scenario.leave(scenario.node(1));
      await scenario.sleep(3 * SECOND_MS);
    },
  },
  'while a node restarts with an empty disk': {
    mayFail: true,
    async inject(scenario) {
      scenario.node(3).crash('power');
      scenario.node(3).replaceDisk(undefined);
      await scenario.sleep(SECOND_MS);
      scenario.node(3).start();
      await scenario.sleep(5 * SECOND_MS);
    },
  },
  'while a node dies as it moves its keys to two new nodes': {
    mayFail: true,
    async inject(scenario) {
      scenario.join();
      scenario.join();
      await scenario.sleep(SECOND_MS / 2);
      scenario.node(1).crash('process');
      await scenario.sleep(2 * SECOND_MS);
      scenario.node(1).start();
      await scenario.sleep(SECOND_MS);
    },
  },
  'while a node that stalled for a minute considers its peers down': {
    // The stalled node has lost all links, so its own clients get errors.
    mayFail: true,
    async before(scenario) {
      scenario.node(1).freeze(60 * SECOND_MS * 1_000);
      await scenario.sleep(59 * SECOND_MS);
    },
    async inject(scenario) {
      await scenario.sleep(3 * SECOND_MS);
    },
  },
  'while one node after another stalls long enough to be replaced': {
    mayFail: true,
    async inject(scenario) {
      for (const at of [1, 2, 3]) {
        scenario.node(at).freeze(1.5 * SECOND_MS * 1_000);
        await scenario.sleep(3 * SECOND_MS);
      }
    },
  },
  'while stalled nodes get occasional slices of CPU time': {
    // These nodes run client requests immediately, still believing that their links are up and that they are leaders.
    mayFail: true,
    async inject(scenario, { cluster }) {
      for (const { process } of scenario.machines.flatMap((machine) => cluster.serverOn(machine) ?? []))
        process.servesWhilePaused = true;
      for (const at of [1, 2, 3]) {
        scenario.node(at).freeze(1.5 * SECOND_MS * 1_000);
        await scenario.sleep(3 * SECOND_MS);
      }
    },
  },
  'while a node dies': {
    mayFail: true,
    async inject(scenario) {
      scenario.node(1).crash('process');
      await scenario.sleep(SECOND_MS);
    },
  },
  'while nodes learn at different times that one has died': {
    mayFail: true,
    async inject(scenario) {
      scenario.cut(scenario.node(1), scenario.node(2));
      scenario.cut(scenario.node(1), scenario.node(3));
      await scenario.sleep(SECOND_MS / 10);
      scenario.node(1).crash('process');
      await scenario.sleep(3 * SECOND_MS);
    },
  },
  'while a stalled node resumes and at first reaches only one peer': {
    mayFail: true,
    async before(scenario) {
      // A younger link would return on probation, and the node would then be revoked at once.
      await scenario.sleep(11 * SECOND_MS);
      scenario.node(1).freeze(20 * SECOND_MS * 1_000);
      await scenario.sleep(19 * SECOND_MS);
      for (const other of [2, 3, 4]) scenario.cut(scenario.node(1), scenario.node(other));
    },
    async inject(scenario) {
      await scenario.sleep(3 * SECOND_MS);
      scenario.heal();
      await scenario.sleep(2 * SECOND_MS);
    },
  },
  'while a stalled node resumes and cannot reach one of its peers': {
    mayFail: true,
    async before(scenario) {
      scenario.node(1).freeze(3 * SECOND_MS * 1_000);
      await scenario.sleep(2 * SECOND_MS);
      scenario.cut(scenario.node(1), scenario.node(2));
    },
    async inject(scenario) {
      await scenario.sleep(3 * SECOND_MS);
      scenario.heal();
      await scenario.sleep(2 * SECOND_MS);
    },
  },
  'while a node comes back from a restart': {
    async before(scenario) {
      scenario.node(1).crash('process');
      await scenario.sleep(3 * SECOND_MS);
    },
    async inject(scenario) {
      await scenario.sleep(SECOND_MS / 2);
      scenario.node(1).start();
      await scenario.sleep(3 * SECOND_MS);
    },
  },
  'while a node is cut off from all others, and comes back': {
    mayFail: true,
    transfer: false,
    async inject(scenario) {
      scenario.cutOff(scenario.node(1));
      await scenario.sleep(3 * SECOND_MS);
      scenario.heal();
      await scenario.sleep(2 * SECOND_MS);
    },
  },
  'while two nodes can’t see each other, and the others see both': {
    mayFail: true,
    async inject(scenario) {
      scenario.cut(scenario.node(1), scenario.node(2));
      await scenario.sleep(4 * SECOND_MS);
      scenario.heal();
      await scenario.sleep(2 * SECOND_MS);
    },
  },
  'while requests from one node to another are delayed': {
    mayFail: true,
    async inject(scenario) {
      for (const [from, to] of [
        [1, 2],
        [2, 3],
        [3, 1],
      ] as const) {
        scenario.delay(scenario.node(from), scenario.node(to), 0.7 * SECOND_MS);
        await scenario.sleep(SECOND_MS);
      }
    },
  },
};

/** Runs a fault case and returns the violations. */
export async function runFaultCase(faultCase: FaultCase, seed: number): Promise<readonly string[]> {
  const { nodes = 5, unreplicatedPrefixes = [], before, inject, mayFail = false, transfer = true } = faultCase;
  const plan = {
    random: new Prng(seed),
    settings: { nodes, unreplicatedPrefixes, isElastic: true, jitterUs: JITTER_US },
    workloads: [serializedUpdates({ inFlight: 0, arePaused: !transfer })],
    excuses: () => mayFail,
  };
  const { violations } = await runProfile(plan, async (stage, step) => {
    const scenario = new Scenario(stage.cluster.small);
    await before?.(scenario);
    await underLoad(stage, step, LEADER_LOAD, async () => {
      await scenario.sleep(SECOND_MS / 5);
      await inject(scenario, stage);
    });
  });
  return violations;
}
