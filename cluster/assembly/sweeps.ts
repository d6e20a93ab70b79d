/** Wires up the tasks that free space: eviction, and the removal of flushed, expired and deleted rows. */

import { EarlyReaper } from '../repair/tombstones/early-reaper.js';
import { ElementSweep } from '../repair/tombstones/element-sweep.js';
import { ExpirySweep } from '../repair/tombstones/expiry-sweep.js';
import { FlushSweep } from '../replicated-config/databases/flush-sweep.js';
import { Evictor } from '../services/eviction/evictor.js';
import type { Strict } from '../strict/strict.js';
import type { Core } from './core.js';
import type { NodeBase } from './node-base.js';
import type { QuorumServices } from './quorum-services.js';
import type { RepairServices } from './repair-services.js';
import type { SharedState } from './shared-state.js';

export function assembleSweeps(
  { counters, keyspaces, options, replica, tasks, world }: NodeBase,
  { databases }: SharedState,
  { quorum, throttle }: QuorumServices,
  core: Core<Strict>,
  { rounds }: RepairServices,
) {
  const evictor = new Evictor(
    { ...quorum, databases, strict: core.strict, table: core.routing.table, openSession: () => core.openSession() },
    options.evictionPolicy,
  );
  const { partitionCount } = quorum.routes;
  const flushSweep = new FlushSweep({ world, replica, throttle, counters, partitionCount }, databases);
  // Tombstones cannot wait out their grace period where they count against `maxmemory`.
  const reapsEarly = (): boolean => Number.isFinite(evictor.pressure.limitBytes);
  tasks.add('evictor', evictor);
  tasks.add('flushSweep', flushSweep);
  const expirySweep = new ExpirySweep({ ...world, clock: world.clock.confirmed }, replica, throttle);
  tasks.add('expirySweep', expirySweep);
  tasks.add('earlyReaper', new EarlyReaper(world, replica, keyspaces, rounds, throttle, reapsEarly));
  // Without a command set there are no collections, so element rows need no special sweep.
  const elementSweep =
    options.commands &&
    new ElementSweep(quorum, core.large, { ...core.routing, reader: core.reader, verdicts: core.verdicts }, throttle);
  if (elementSweep !== undefined) tasks.add('elementSweep', elementSweep);
  return { evictor, flushSweep, expirySweep, elementSweep };
}
