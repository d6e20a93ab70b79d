/**
 * The server whose behaviour the tests expect. It runs live if an environment variable names its program. Otherwise its
 * results come from a recording, which `npm run record` writes.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { infoField } from '../../scripts/harness/processes/send-command.js';
import { RedisProcess } from './redis-process.js';

export const MODELS = ['redis', 'valkey'] as const;
export type ModelName = (typeof MODELS)[number];

export const SERVERS = {
  redis: { variable: 'REDIS_8_SERVER', version: '8.8' },
  valkey: { variable: 'VALKEY_SERVER', version: '9.1' },
} as const;

/** Tests run from `dist`, but the recordings stay in the source tree. */
export const RECORDINGS = fileURLToPath(new URL('../../../test/commands/recordings/', import.meta.url));
const IS_RECORDING = process.env.RECORD_REPLIES === 'yes';

export class Reference {
  /** How often each input was observed. A repeated input may have another result, because the server has state. */
  readonly #counts = new Map<string, number>();
  readonly #results: Record<string, unknown>;

  private constructor(
    private readonly path: string,
    private readonly server: RedisProcess | undefined,
  ) {
    this.#results = existsSync(path) ? JSON.parse(brotliDecompressSync(readFileSync(path)).toString()) : {};
  }

  /** `name` identifies the recording. It is the test file's name up to the first dot. */
  static async open(name: string, options: readonly string[] = [], model: ModelName = 'redis'): Promise<Reference> {
    const { variable, version } = SERVERS[model];
    const program = process.env[variable];
    const server = program === undefined ? undefined : await RedisProcess.start(options, program);
    const found = server && (await infoField(server.port, 'server', `${model}_version`));
    if (found?.startsWith(`${version}.`) === false) {
      await server?.stop();
      throw new Error(`${variable} must name ${model} ${version}, but names version ${found}`);
    }
    return new Reference(`${RECORDINGS}${name}.${model}.json.br`, server);
  }

  /** Returns what `run` returns on the server. `input` must describe what `run` sends, and both must survive JSON. */
  async observe<T>(input: unknown, run: (port: number) => Promise<T>): Promise<T> {
    if (this.server !== undefined && !IS_RECORDING) return run(this.server.port);
    const text = JSON.stringify(input);
    const digest = createHash('sha1').update(text).digest('base64').slice(0, 8);
    const count = (this.#counts.get(digest) ?? 0) + 1;
    this.#counts.set(digest, count);
    const key = `${digest}${count}`;
    if (this.server !== undefined) this.#results[key] = await run(this.server.port);
    if (!(key in this.#results)) throw new Error(`Run 'npm run record': nothing is recorded for ${text.slice(0, 300)}`);
    return this.#results[key] as T;
  }

  async close(): Promise<void> {
    if (this.server === undefined) return;
    await this.server.stop();
    if (!IS_RECORDING) return;
    mkdirSync(RECORDINGS, { recursive: true });
    writeFileSync(this.path, brotliCompressSync(JSON.stringify(this.#results)));
  }
}
