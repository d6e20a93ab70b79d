/** Keeps the process that copies what `REPLICAOF` has named to this node. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { resolve } from 'node:path';
import type { Timer } from '../../../cluster/ports/timers.js';
import type { NodeAddress } from '../../client/connection-options.js';
import type { FollowedSource } from '../../migration/from-redis/following.js';
import { removeOwnKeyFiles } from '../../migration/from-redis/own-keys.js';
import { sourceTlsFiles } from '../../migration/from-redis/source-tls.js';
import type { CredentialFiles } from '../../net/tls/credentials.js';
import type { Server } from '../server.js';

/** The only argument. What is to be copied is in the environment, where others do not see the password. */
export const INSIDE = '--inside';
export const INSIDE_VARIABLE = 'CARTWHEEL_FOLLOW_SOURCE';
/** The pipes to the node, each a connection. */
export const PIPES: readonly number[] = [3, 4, 5];

export interface InsideSource {
  readonly id: string;
  readonly address: NodeAddress;
  readonly tlsFiles: CredentialFiles | undefined;
  /** The node's data directory. */
  readonly directory: string;
}

const PAUSE_MS = 2000;

export class FollowerProcess {
  readonly #server: Server;
  readonly #adopt: (socket: Socket) => void;
  #id: string | undefined;
  #child: ChildProcess | undefined;
  #again: Timer | undefined;

  /** `adopt`: serves the process as a client that may do everything. */
  constructor(server: Server, adopt: (socket: Socket) => void) {
    this.#server = server;
    this.#adopt = adopt;
    server.following.onChange(() => this.#keep());
    this.#keep();
  }

  stop(): void {
    this.#again?.stop();
    this.#id = undefined;
    this.#child?.kill();
  }

  #keep(): void {
    const { source } = this.#server.following;
    const own = source?.by === this.#server.node.membership.self.id ? source : undefined;
    if (own?.id === this.#id) return;
    this.stop();
    this.#id = own?.id;
    if (own !== undefined) this.#start(own);
  }

  #start(followed: FollowedSource): void {
    const { log, timers, config } = this.#server;
    const { id } = followed;
    const source = `${followed.host}:${followed.port}`;
    const what: InsideSource = {
      id,
      address: this.#addressOf(followed),
      tlsFiles: sourceTlsFiles(config),
      directory: resolve(config.dir),
    };
    const child = spawn(process.execPath, [process.argv[1], 'follow', INSIDE], {
      env: { ...process.env, [INSIDE_VARIABLE]: JSON.stringify(what) },
      stdio: ['ignore', 'ignore', 'pipe', ...PIPES.map(() => 'pipe' as const)],
    });
    this.#child = child;
    for (const fd of PIPES) this.#adopt(child.stdio[fd] as Socket);
    log.info({ source }, 'copies what REPLICAOF has named');
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      log.warn({ source, reason: text.trim() }, 'the copy is not in sync with its source');
    });
    child.on('error', ({ message }) => log.error({ reason: message }, 'the process that copies could not be started'));
    child.on('exit', () => {
      if (followed.merges && this.#server.following.source === undefined) this.#removeLists();
      if (this.#id !== id) return;
      log.warn({ source }, 'the process that copies has ended, and begins again');
      this.#again = timers.after(PAUSE_MS, () => this.#start(followed));
    });
  }

  #removeLists(): void {
    try {
      removeOwnKeyFiles(this.#server.config.dir);
    } catch (error) {
      this.#server.log.warn({ reason: String(error) }, 'the key list of a finished merge could not be deleted');
    }
  }

  #addressOf({ host, port }: FollowedSource): NodeAddress {
    const { masterauth: password = '', masteruser: user = '' } = this.#server.config.foreign;
    const credentials = password === '' ? undefined : { user: user || 'default', password };
    return { host, port, credentials, tls: undefined };
  }
}
