/** Compares measurements with the targets. */
import type { LoadResult } from './set-load.js';

const CPU_RATIO_MAX = 1.15;
const VISIBLE_MS_MAX = 150;
export const IDLE_CORES_MIN = 0.5;
/** On a saturated machine, nodes wait for a core and then work in larger batches, which hides the cost of a link. */
const SATURATED_IDLE_CORES = 0.1;
/** Below this, a site has not kept up with the offered load. */
export const SERVED_SHARE_MIN = 0.95;
/** Allowance for the precision of the nodes' clocks. */
const LAG_TOLERANCE_MS = 100;

export interface Verdict {
  /** `INVALID` means that the conditions of the target did not hold. */
  readonly outcome: 'met' | 'MISSED' | 'INVALID';
  readonly text: string;
}

export interface CpuRound extends LoadResult {
  readonly cpuUs: number;
}

export interface LagSample {
  /** The time since the link went silent. */
  readonly silentMs: number;
  readonly lagMs: number | null;
}

/** Uses totals, because a median would omit periodic work such as checkpoints. */
export function cpuVerdict(linked: readonly CpuRound[], unlinked: readonly CpuRound[]): Verdict {
  const [withLink, without] = [meanOf(linked), meanOf(unlinked)];
  const ratio = usPerSet(withLink) / usPerSet(without);
  const ratios = linked.map((round, at) => usPerSet(round) / usPerSet(unlinked[at]));
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
  const isValid =
    Number.isFinite(ratio) &&
    [withLink, without].every((load) => load.servedShare >= SERVED_SHARE_MIN && load.idleCores > SATURATED_IDLE_CORES);
  const text = `${ratio.toFixed(3)} times the CPU per SET (target ${CPU_RATIO_MAX}; rounds ${range})`;
  return verdict(ratio <= CPU_RATIO_MAX, `${text}\nlinked ${cpuText(withLink)}\nunlinked ${cpuText(without)}`, isValid);
}

/** A busier machine only makes the target harder, so it invalidates a miss but not a pass. */
export function visibilityVerdict(delaysMs: readonly number[], load: LoadResult): Verdict {
  const sorted = delaysMs.toSorted((a, b) => a - b);
  const [p50, p99, max] = [0.5, 0.99, 1].map((share) => sorted[Math.ceil(share * sorted.length) - 1]);
  const isMet = p99 <= VISIBLE_MS_MAX;
  const isValid = load.servedShare >= SERVED_SHARE_MIN && (isMet || load.idleCores >= IDLE_CORES_MIN);
  const text = `p99 ${p99.toFixed(0)} ms (target ${VISIBLE_MS_MAX}), p50 ${p50.toFixed(0)} ms, max ${max.toFixed(0)} ms`;
  return verdict(isMet, `${text} of ${sorted.length} sampled writes; ${loadText(load)}`, isValid);
}

/** `load` covers only the catch-up. */
export function catchUpVerdict(cutSeconds: number, missedSets: number, seconds: number, load: LoadResult): Verdict {
  const text = `caught up ${seconds.toFixed(1)} s after a cut of ${cutSeconds} s and ${missedSets} SETs`;
  return verdict(load.servedShare >= SERVED_SHARE_MIN, `${text}; ${loadText(load)}`);
}

export function seedingVerdict(keys: number, seedSeconds: number, importSeconds: number): Verdict {
  const text = `${keys} keys seeded in ${seedSeconds.toFixed(1)} s, imported in ${importSeconds.toFixed(1)} s`;
  return verdict(seedSeconds <= importSeconds, text);
}

/** Every reported lag must be known, and at least as long as the silence. */
export function lagVerdict(samples: readonly LagSample[]): Verdict {
  const wrong = samples.find(({ silentMs, lagMs }) => lagMs === null || lagMs < silentMs - LAG_TOLERANCE_MS);
  const { silentMs, lagMs } = wrong ?? samples[samples.length - 1];
  return verdict(wrong === undefined, `lag ${lagMs ?? 'unknown'} ms after ${silentMs.toFixed(0)} ms of silence`);
}

export function cpuText(round: CpuRound): string {
  return `${usPerSet(round).toFixed(1)} µs per SET; ${loadText(round)}`;
}

export function loadText({ servedShare, idleCores }: LoadResult): string {
  return `${(servedShare * 100).toFixed(0)} % of the load served, ${idleCores.toFixed(2)} cores idle`;
}

function verdict(isMet: boolean, text: string, isValid = true): Verdict {
  if (!isValid) return { outcome: 'INVALID', text };
  return { outcome: isMet ? 'met' : 'MISSED', text };
}

function usPerSet({ cpuUs, sets }: CpuRound): number {
  return cpuUs / sets;
}

function meanOf(rounds: readonly CpuRound[]): CpuRound {
  const mean = (field: keyof CpuRound): number => rounds.reduce((sum, round) => sum + round[field], 0) / rounds.length;
  return { cpuUs: mean('cpuUs'), sets: mean('sets'), servedShare: mean('servedShare'), idleCores: mean('idleCores') };
}
