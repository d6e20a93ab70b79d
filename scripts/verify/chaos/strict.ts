/**
 * Chaos mode that tests strict keys under the faults and membership changes of the other modes. It also kills all nodes
 * at once, with transactions in flight.
 */
import { EVENTS, waitForLeaves } from './elastic.js';
import { type Mode, NODE_ARGS } from './mode.js';
import { runSchedule } from './schedule.js';
import { ALL_KILLED } from './single-leader.js';
import { PREFIX } from './strict-workload.js';
import { SHARED_KEYS_ONLY } from './workload.js';

export const STRICT: Mode = {
  name: 'strict keys, while nodes join, leave, are replaced, killed, stopped, frozen, cut off and emptied, or all die at once',
  // Joining nodes learn about the strict keyspace from their peers.
  nodeArgs: [...NODE_ARGS, '--keyspace', `${PREFIX} strict=yes`],
  mix: SHARED_KEYS_ONLY,
  cooldownMs: 20_000,
  isStrict: true,
  async injectFaults(context) {
    await context.converged();
    const counts = await runSchedule(context, { ...EVENTS, losses: [...EVENTS.losses, ALL_KILLED] });
    await waitForLeaves(context);
    await ALL_KILLED.run(context);
    return new Map([...counts, [ALL_KILLED.name, (counts.get(ALL_KILLED.name) ?? 0) + 1]]);
  },
};
