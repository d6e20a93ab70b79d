/** Per-slot command time and traffic on this node, collected while `cluster-slot-stats-enabled` is on. */
import { SLOT_COUNT, slotOf } from '../../../cluster/ring/slots.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';

/** A RESP header without its digits: `*` or `$`, and CRLF. */
const HEADER_BYTES = 3;
const LINE_END_BYTES = 2;

export class SlotStats {
  /** One counter per slot for each metric of `CLUSTER SLOT-STATS`. */
  readonly metrics = {
    'cpu-usec': new Float64Array(SLOT_COUNT),
    'network-bytes-in': new Float64Array(SLOT_COUNT),
    'network-bytes-out': new Float64Array(SLOT_COUNT),
  };

  /** A cross-slot command is attributed to the slot of its first key. */
  record(command: Command, args: readonly Buffer[], us: number, replyBytes: number): void {
    const key = args[keyPositions(command.row, args)?.[0] ?? -1];
    if (key === undefined) return;
    const slot = slotOf(key);
    // A blocking command spends its time waiting, which is not CPU time.
    if (!command.row.flags.includes('blocking')) this.metrics['cpu-usec'][slot] += us;
    this.metrics['network-bytes-in'][slot] += requestBytes(args);
    this.metrics['network-bytes-out'][slot] += replyBytes;
  }

  reset(): void {
    for (const amounts of Object.values(this.metrics)) amounts.fill(0);
  }
}

function requestBytes(args: readonly Buffer[]): number {
  const headerBytes = (count: number): number => HEADER_BYTES + `${count}`.length;
  return args.reduce(
    (sum, { length }) => sum + headerBytes(length) + length + LINE_END_BYTES,
    headerBytes(args.length),
  );
}
