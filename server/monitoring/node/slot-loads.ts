/** What the commands on each slot have taken at this node, while `cluster-slot-stats-enabled` asks for it. */
import { SLOT_COUNT, slotOf } from '../../../cluster/ring/slots.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';

/** `*` or `$`, and the end of the line. */
const HEAD_BYTES = 3;
const LINE_END_BYTES = 2;

export class SlotLoads {
  /** By the names in `CLUSTER SLOT-STATS`, a number for each slot. */
  readonly metrics = {
    'cpu-usec': new Float64Array(SLOT_COUNT),
    'network-bytes-in': new Float64Array(SLOT_COUNT),
    'network-bytes-out': new Float64Array(SLOT_COUNT),
  };

  /** A command with keys in several slots counts for that of the first. */
  note(command: Command, args: readonly Buffer[], us: number, replyBytes: number): void {
    const key = args[keyPositions(command.row, args)?.[0] ?? -1];
    if (key === undefined) return;
    const slot = slotOf(key);
    // One that blocks has only waited.
    if (!command.row.flags.includes('blocking')) this.metrics['cpu-usec'][slot] += us;
    this.metrics['network-bytes-in'][slot] += requestBytes(args);
    this.metrics['network-bytes-out'][slot] += replyBytes;
  }

  reset(): void {
    for (const amounts of Object.values(this.metrics)) amounts.fill(0);
  }
}

function requestBytes(args: readonly Buffer[]): number {
  const head = (count: number): number => HEAD_BYTES + `${count}`.length;
  return args.reduce((sum, { length }) => sum + head(length) + length + LINE_END_BYTES, head(args.length));
}
