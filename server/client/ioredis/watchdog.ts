/**
 * Finds connections whose node has frozen or become unreachable, which TCP would take minutes to report. A slow command
 * is no failure, so a silent node is first probed on a new connection.
 */
import type { Redis } from 'ioredis';
import { PROBE_TICKS, SILENT_TICKS, TICK_MS } from './limits.js';
import { type Connection, LINK_OPTIONS } from './links.js';

/** The probe sends no credentials, and nothing that `CLIENT PAUSE` would hold. */
const PROBE_OPTIONS = { ...LINK_OPTIONS, protocol: 2, disableClientInfo: true, connectTimeout: 0 } as const;
const UNREACHABLE = ['ETIMEDOUT', 'EHOSTUNREACH', 'EHOSTDOWN', 'ENETUNREACH'];

export class Watchdog {
  #timer: NodeJS.Timeout | undefined;
  readonly #probes = new Map<Connection, Redis>();

  /** `watched` returns the connections that should reply soon. */
  constructor(
    private readonly Plain: typeof Redis,
    private readonly watched: () => Connection[],
    private readonly onSilent: (connection: Connection) => void,
  ) {}

  /** HOT PATH. Call when a command is sent. The timer stops by itself. */
  start(): void {
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    for (const connection of this.#probes.keys()) this.#endProbe(connection);
  }

  #tick(): void {
    const watched = this.watched();
    if (watched.length === 0) this.stop();
    for (const connection of this.#probes.keys())
      if (connection.silentTicks <= SILENT_TICKS || !watched.includes(connection)) this.#endProbe(connection);
    for (const connection of watched) {
      if (++connection.silentTicks <= SILENT_TICKS) continue;
      if (!this.#probes.has(connection)) this.#probe(connection);
      else if (connection.silentTicks > SILENT_TICKS + PROBE_TICKS) {
        this.#endProbe(connection);
        this.onSilent(connection);
      }
    }
  }

  #probe(connection: Connection): void {
    const { tls, family } = connection.client.options;
    const probe = new this.Plain({ ...PROBE_OPTIONS, ...connection.endpoint, tls, family });
    this.#probes.set(connection, probe);
    connection.silentTicks = SILENT_TICKS + 1;
    // Even a refusal counts as a response: that machine will also reset the connection if its node is gone.
    let isUnreachable = false;
    const onResponse = ({ code = '' }: NodeJS.ErrnoException): void => {
      isUnreachable ||= UNREACHABLE.includes(code);
      if (isUnreachable || this.#probes.get(connection) !== probe) return;
      this.#endProbe(connection);
      connection.silentTicks = -PROBE_TICKS;
    };
    probe.on('error', onResponse).call('echo').catch(onResponse);
  }

  #endProbe(connection: Connection): void {
    const probe = this.#probes.get(connection);
    this.#probes.delete(connection);
    probe?.disconnect();
    probe?.stream?.destroy();
  }
}
