/**
 * Chaos mode that takes nodes down one at a time, with a tombstone grace period of a few seconds and a hint window of
 * one second. Some nodes return within the grace period and keep their data, some return later and must validate it,
 * and some return with an old backup. These nodes and their fallbacks may still hold keys whose tombstones the others
 * have reaped. Such keys must not be resurrected.
 *
 * The cluster converges before and after each long outage. Data held only by such a node is lost by design, but with W
 * = 2 another node also has every acknowledged write. An outage lasts from the kill until the node responds again.
 */
import { infoField } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { type Mode, NODE_ARGS, type RunContext } from './mode.js';
import type { Target } from './target.js';
import { FEW_KEYS } from './workload.js';

const GRACE_MS = 4000;
const HINT_WINDOW_MS = 1000;
const CLOCK_DRIFT_MS = 100;
/** Few partitions, so that validation after a long outage finishes quickly. */
const PARTITIONS = 128;
/**
 * While a backup is waiting to be restored, one in this many outages lasts about as long as the grace period, or
 * longer.
 */
const LONG_ONE_IN = 3;
const DOWNTIME_MS_MIN = 500;
const DOWNTIME_MS_SHORT = 2500;
const DOWNTIME_MS_MAX = 6000;
/** A backup is restored once it is this old, which forces its node to validate its partitions. */
const BACKUP_AGE_MS = 2 * GRACE_MS;
/** An outage longer than this may have exceeded the grace period. */
const SURELY_SHORT_MS = 0.8 * GRACE_MS;
/**
 * Maximum gap between outages. Longer than the grace period, so that tombstones are sometimes reaped before the next
 * outage.
 */
const GAP_MS_MAX = 8000;

export const ROLLING: Mode = {
  name: `nodes go down one at a time, for ${DOWNTIME_MS_MIN / 1000} to ${DOWNTIME_MS_MAX / 1000} s; tombstones are reaped after ${GRACE_MS / 1000} s`,
  nodeArgs: [
    ...NODE_ARGS,
    ...['--tombstone-grace-ms', `${GRACE_MS}`, '--hint-window-ms', `${HINT_WINDOW_MS}`, '--hint-bytes-max', '1mb'],
    ...['--clock-drift-max-ms', `${CLOCK_DRIFT_MS}`, '--exchange-period-ms', '500', '--partitions', `${PARTITIONS}`],
  ],
  mix: FEW_KEYS,
  cooldownMs: 8000,
  injectFaults: runRollingOutages,
};

type Outage = 'short' | 'long' | 'old copy';

function runRollingOutages(context: RunContext): Promise<ReadonlyMap<string, number>> {
  return new Rolling(context).run();
}

class Rolling {
  readonly #context: RunContext;
  readonly #counts = new Map<string, number>();
  /** The node whose data directory was backed up, and when. */
  #backup: { readonly target: Target; readonly atMs: number } | undefined;

  constructor(context: RunContext) {
    this.#context = context;
  }

  async run(): Promise<ReadonlyMap<string, number>> {
    const { fleet, nowMs, untilMs, prng } = this.#context;
    while (nowMs() < untilMs) {
      const outage = this.#pickOutage();
      const target = outage === 'old copy' && this.#backup ? this.#backup.target : prng.pick(fleet.targets);
      await this.#takeDown(target, outage);
    }
    for (const target of fleet.targets) await this.#countReaped(target);
    return this.#counts;
  }

  #pickOutage(): Outage {
    const { nowMs, untilMs, prng } = this.#context;
    if (nowMs() + DOWNTIME_MS_MAX > untilMs) return 'short';
    if (this.#backup && nowMs() - this.#backup.atMs > BACKUP_AGE_MS) return 'old copy';
    return this.#backup && prng.below(LONG_ONE_IN) === 0 ? 'long' : 'short';
  }

  async #takeDown(target: Target, outage: Outage): Promise<void> {
    const { fleet, converged, nowMs, print, prng } = this.#context;
    if (outage === 'short') await pause(prng.below(GAP_MS_MAX));
    else await converged();
    const takesBackup = outage === 'short' && this.#backup === undefined;
    const isClean = takesBackup || prng.chance(0.25);
    const ms =
      outage === 'long'
        ? prng.between(DOWNTIME_MS_SHORT, DOWNTIME_MS_MAX)
        : prng.between(DOWNTIME_MS_MIN, DOWNTIME_MS_SHORT);
    const copyAge =
      this.#backup && outage === 'old copy' ? `, restoring its backup from ${ago(nowMs() - this.#backup.atMs)}` : '';
    print(
      `${target.port}: ${isClean ? 'clean stop' : 'kill -9'} for ${ms} ms${copyAge}; tombstones are reaped after ${GRACE_MS} ms`,
    );
    await this.#countReaped(target);
    this.#count(NAMES[outage], 1);
    target.activeFault = 'away';
    const goneMs = nowMs();
    if (isClean) await target.stop();
    else await target.kill();
    if (takesBackup) {
      target.backUpData();
      this.#backup = { target, atMs: nowMs() };
    }
    if (outage === 'old copy') {
      target.restoreData();
      this.#backup = undefined;
    }
    await pause(ms);
    target.launch();
    await target.ready(fleet.targets.length - 1);
    if (outage !== 'short' || nowMs() - goneMs > SURELY_SHORT_MS) await converged();
    target.activeFault = undefined;
  }

  /** Adds the node's `reaped_keys` to the total. Call before stopping it, because a restart resets the counter. */
  async #countReaped({ port }: Target): Promise<void> {
    this.#count('keys forgotten by a node', Number(await infoField(port, 'healing', 'reaped_keys')));
  }

  #count(name: string, amount: number): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + amount);
  }
}

const NAMES: Readonly<Record<Outage, string>> = {
  short: 'short absences',
  long: 'long absences',
  'old copy': 'old folders',
};

function ago(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s ago`;
}
