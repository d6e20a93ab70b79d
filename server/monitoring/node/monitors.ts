/** HOT PATH: each command reads `isOn`. */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { redactArguments } from '../../protocol/catalog/described-command.js';
import { quoted } from '../../protocol/quoted.js';
import { MONITORED_ARGUMENTS_MAX } from './limits.js';

const MS_PER_S = 1000;
const US_DIGITS = 6;

interface Sender {
  /** The database number that the client selected. After `SWAPDB` it differs from the number used in storage. */
  readonly selected: number;
  readonly address: string;
}

/** Shown instead of the client address for commands called by a script. */
export const LUA = 'lua';

/** Clients that see all commands of this node (`MONITOR`). As in Redis, administrative commands are not shown. */
export class Monitors {
  /** Whether there are any monitors. */
  isOn = false;
  readonly #watching = new Set<ClientConnection>();

  constructor(private readonly clock: Clock) {}

  add(connection: ClientConnection): void {
    connection.isMonitor = true;
    this.#watching.add(connection);
    this.isOn = true;
  }

  remove(connection: ClientConnection): void {
    connection.isMonitor = false;
    this.#watching.delete(connection);
    this.isOn = this.#watching.size > 0;
  }

  /**
   * Sends a started command to all monitors, with the database that is selected after it. The line is queued in order
   * with each monitor's own replies. A monitor that stops reading is disconnected like any client.
   */
  feed(from: Sender, command: Command, args: readonly Buffer[]): void {
    if (command.row.flags.includes('admin')) return;
    const more = args.length - MONITORED_ARGUMENTS_MAX;
    const shown = redactArguments(command.row, more > 0 ? args.slice(0, MONITORED_ARGUMENTS_MAX) : args);
    const line = this.#line(from, more > 0 ? [...shown, Buffer.from(`... (${more} more arguments)`)] : shown);
    for (const monitor of this.#watching) {
      if (monitor.isClosed) {
        this.remove(monitor);
        continue;
      }
      if (monitor.execution !== undefined) {
        monitor.execution.replies.simple(line);
        continue;
      }
      const slot = monitor.replies.open();
      slot.out.simple(line);
      slot.complete();
    }
  }

  #line({ selected, address }: Sender, args: readonly Buffer[]): string {
    const us = Math.trunc(this.clock.nowMs() * MS_PER_S);
    const seconds = Math.trunc(us / MS_PER_S / MS_PER_S);
    const fraction = String(us % (MS_PER_S * MS_PER_S)).padStart(US_DIGITS, '0');
    return `${seconds}.${fraction} [${selected} ${address}] ${args.map(quoted).join(' ')}`;
  }
}
