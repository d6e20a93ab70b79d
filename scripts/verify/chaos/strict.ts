/** Strict keys under all faults and changes that the other runs know. All nodes are killed at once too, amid their transactions. */
import { allHaveLeft, HAPPENINGS } from './elastic.js';
import { ALL_KILLED } from './leads.js';
import { type Mode, NODE_ARGS } from './mode.js';
import { runSchedule } from './schedule.js';
import { PREFIX } from './strict-workload.js';
import { SHARED_KEYS_ALONE } from './workload.js';

export const STRICT: Mode = {
  name: 'strict keys, while nodes join, leave, are replaced, killed, stopped, frozen, cut off and emptied, or all die at once',
  // Nodes that join learn of it from the others.
  nodeArgs: [...NODE_ARGS, '--keyspace', `${PREFIX} strict=yes`],
  mix: SHARED_KEYS_ALONE,
  settleMs: 20_000,
  isStrict: true,
  async disturb(stage) {
    await stage.healed();
    const counts = await runSchedule(stage, { ...HAPPENINGS, losses: [...HAPPENINGS.losses, ALL_KILLED] });
    await allHaveLeft(stage);
    await ALL_KILLED.run(stage);
    return new Map([...counts, [ALL_KILLED.name, (counts.get(ALL_KILLED.name) ?? 0) + 1]]);
  },
};
