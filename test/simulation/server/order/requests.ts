/** The requests of a history: commands, pipelines, transactions and scripts. */
import type { Prng } from '../../world/prng.js';
import type { Stage } from '../stage.js';
import type { Words } from './model-database.js';
import { fullReads } from './random-commands.js';
import type { Recorder } from './recorder.js';
import { isRead, keysOf } from './redis-model.js';
import { scriptOf } from './scripts.js';

/** A history picks one of the think times. */
const USUAL_PACE = { requestsMax: 18, thinkUsMax: [1, 1_000, 4_000] };

export interface Source {
  readonly random: Prng;
  readonly keys: Words;
  readonly draw: () => Words;
}

/** Resolves once the connection may send its next request, with the replies that are still awaited. */
type Form = (recorder: Recorder, source: Source) => Promise<Promise<unknown>[]>;

const several = ({ random, draw }: Source): Words[] => Array.from({ length: random.between(1, 3) }, draw);
const command: Form = async (recorder, { draw }) => [recorder.command(draw())];
const transaction: Form = async (recorder, source) => [recorder.transaction(several(source))];

const script: Form = async (recorder, source) => {
  const { random } = source;
  const commands = several(source);
  const keys = [...new Set(commands.flatMap(keysOf))];
  const [name, ...args] = scriptOf(commands, keys, random.chance(0.3) ? random.below(keys.length) : keys.length);
  return [recorder.script(commands, [commands.every(isRead) && random.chance(0.5) ? 'EVAL_RO' : name, ...args])];
};

const watch: Form = async (recorder, source) => {
  const { random, keys, draw } = source;
  const first = draw();
  const watched = [...new Set([keysOf(first)[0], ...keys.filter(() => random.chance(0.2))])];
  const sent = [recorder.command(['WATCH', ...watched])];
  if (random.chance(0.5)) await sent[0];
  if (isRead(first) || random.chance(0.2)) sent.push(recorder.command(first));
  if (random.chance(0.7)) await Promise.all(sent);
  return [...sent, recorder.transaction(several(source), watched)];
};

/** Sends one request of any form, and waits for its replies. */
export async function sendInAnyForm(recorder: Recorder, source: Source): Promise<void> {
  await Promise.all(await source.random.pick([command, command, transaction, script])(recorder, source));
}

export type Play = (stage: Stage, recorders: readonly Recorder[], source: Source) => Promise<unknown>;

export function mixRequests(
  stage: Pick<Stage, 'random' | 'someOf' | 'sleep'>,
  recorders: readonly Recorder[],
  source: Source,
  pace = USUAL_PACE,
): Promise<unknown> {
  const { random } = stage;
  const forms = [command, ...stage.someOf([command, command, command, transaction, script, watch])];
  const [pipelinedShare, thinkUsMax] = [random.pick([0, 0.4, 0.7]), random.pick(pace.thinkUsMax)];
  let left = random.between(recorders.length, pace.requestsMax);
  const sessions = recorders.map(async (recorder) => {
    while (left > 0) {
      await stage.sleep(random.below(thinkUsMax));
      const sent: Promise<unknown>[] = [];
      do sent.push(...(await random.pick(forms)(recorder, source)));
      while (--left > 0 && random.chance(pipelinedShare));
      await Promise.all(sent);
    }
  });
  return Promise.all(sessions);
}

export async function readAll(recorder: Recorder, keys: Words, ttlCommand: 'TTL' | 'PTTL' = 'TTL'): Promise<void> {
  const types = await Promise.all(keys.map((key) => recorder.command(['TYPE', key])));
  await recorder.transaction(keys.flatMap((key, at) => fullReads(key, types[at], ttlCommand)));
}
