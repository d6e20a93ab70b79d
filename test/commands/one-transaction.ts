import type { Case } from './case.js';
import type { CaseConnection, RawConnection, RawReply } from './raw-connection.js';
import { repliesIn } from './reply-tree.js';
import { pipelineOf } from './request.js';

const QUEUED = '+QUEUED\r\n';
/** Commands that are not allowed in a transaction, or behave differently there. */
const NEVER_QUEUED = /^(?:MULTI|EXEC|DISCARD|WATCH|RESET|HELLO|AUTH|CLIENT|MONITOR|QUIT|\w*SUBSCRIBE)\b| BLOCK /i;

/** Returns the case's command lines, or undefined if they cannot all run in one transaction. */
export function linesForTransaction(steps: Case): readonly string[] | undefined {
  const lines = steps.filter((step) => typeof step === 'string');
  return lines.length === steps.length && !lines.some((line) => NEVER_QUEUED.test(line)) ? lines : undefined;
}

/**
 * Runs a whole case in one transaction right after the first (setup) exchange. Later exchanges return the saved replies
 * in order.
 */
export class OneTransaction implements CaseConnection {
  #replies: string[] | undefined;

  constructor(
    private readonly connection: RawConnection,
    private readonly lines: readonly string[],
  ) {}

  async exchange(input: Buffer): Promise<RawReply> {
    if (this.#replies !== undefined) return { bytes: this.#replies.shift() ?? '', end: 'open' };
    const prepared = await this.connection.exchange(input);
    this.#replies = await this.#run();
    return prepared;
  }

  exchangeLast(input: Buffer): Promise<RawReply> {
    return this.exchange(input);
  }

  close(): void {
    this.connection.close();
  }

  /** A command rejected at queue time would abort EXEC, so a dry run ending in DISCARD filters those out first. */
  async #run(): Promise<string[]> {
    const tried = (await this.#send(['MULTI', ...this.lines, 'DISCARD'])).slice(1, -1);
    const queued = this.lines.filter((_, index) => tried[index] === QUEUED);
    const executed = (await this.#send(['MULTI', ...queued, 'EXEC'])).at(-1) ?? '';
    const replies = executed.startsWith('*') ? repliesIn(executed.slice(executed.indexOf('\r\n') + 2)) : [];
    return tried.map((reply) => (reply === QUEUED ? (replies.shift() ?? executed) : reply));
  }

  async #send(lines: readonly string[]): Promise<string[]> {
    return repliesIn((await this.connection.exchange(pipelineOf(lines))).bytes);
  }
}
