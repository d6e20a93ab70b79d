/**
 * A recording is a JSON file with one server's replies to one file of cases. Each line is a step: the command, its
 * RESP2 reply, and its RESP3 reply if different.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Case } from '../case.js';
import { textOf } from '../comparison.js';
import type { CaseConnection, RawReply } from '../raw-connection.js';
import type { ModelName } from './recorded-family.js';

type RecordedStep = readonly [text: string, resp2: string, resp3?: string];

export interface Recording {
  readonly version: string;
  /** The recorded steps of each case, by family name. */
  readonly families: Readonly<Record<string, readonly (readonly RecordedStep[])[]>>;
}

/** Tests run from `dist`, but the recordings stay in the source tree. */
export function pathOf(file: string, model: ModelName): string {
  return fileURLToPath(new URL(`../../../../test/commands/recorded/${file}.${model}.json`, import.meta.url));
}

export function readRecording(file: string, model: ModelName): Recording {
  return JSON.parse(readFileSync(pathOf(file, model), 'utf8'));
}

export function recordedStep(text: string, resp2: string, resp3: string): RecordedStep {
  return resp2 === resp3 ? [text, resp2] : [text, resp2, resp3];
}

export function textOfRecording({ version, families }: Recording): string {
  const shown = Object.entries(families).map(([name, cases]) => {
    const lines = cases.map((steps) => `[\n${steps.map((step) => JSON.stringify(step)).join(',\n')}\n]`);
    return `${JSON.stringify(name)}: [${lines.join(',')}]`;
  });
  return `{"version": ${JSON.stringify(version)}, "families": {\n${shown.join(',\n')}\n}}\n`;
}

/** Returns the recorded replies to `steps`. Throws if the steps have changed since they were recorded. */
export function recordedAnswers(steps: Case, recorded: readonly RecordedStep[] | undefined, resp: 2 | 3): RawReply[] {
  const texts = steps.map(textOf);
  if (texts.join('\n') !== recorded?.map(([text]) => text).join('\n')) {
    throw new Error(`the replies to ${JSON.stringify(texts)} are not recorded: npm run record`);
  }
  return recorded.map(([, resp2, resp3 = resp2]) => ({ bytes: resp === 2 ? resp2 : resp3, end: 'open' }));
}

/**
 * A fake connection that replays recorded replies in order. The first exchange is the case's setup and gets an empty
 * reply.
 */
export class KnownAnswers implements CaseConnection {
  readonly #answers: RawReply[];

  constructor(answers: readonly RawReply[]) {
    this.#answers = [{ bytes: '', end: 'open' }, ...answers];
  }

  exchange(): Promise<RawReply> {
    return Promise.resolve(this.#answers.shift() ?? { bytes: '', end: 'late' });
  }

  exchangeLast(): Promise<RawReply> {
    return this.exchange();
  }

  close(): void {
    this.#answers.length = 0;
  }
}
