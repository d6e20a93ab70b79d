/** Supervises the child process that replicates from the `REPLICAOF` source to this node. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import type { Timer } from '../../../cluster/ports/timers.js';
import type { NodeAddress } from '../../client/connection-options.js';
import { dataDirOf } from '../../config/storage.js';
import type { FollowedSource } from '../../migration/from-redis/following.js';
import { removeOwnKeyFiles } from '../../migration/from-redis/own-keys.js';
import { sourceTlsFiles } from '../../migration/from-redis/source-tls.js';
import type { CredentialFiles } from '../../net/tls/credentials.js';
import type { Server } from '../server.js';

/** The child's only flag. The source is passed in the environment, to keep its password out of process listings. */
export const INSIDE = '--inside';
export const INSIDE_VARIABLE = 'CARTWHEEL_FOLLOW_SOURCE';
/** File descriptors of the pipes to the node. Each acts as a client connection. */
export const PIPES: readonly number[] = [3, 4, 5];

export interface FollowerConfig {
  readonly id: string;
  readonly address: NodeAddress;
  readonly tlsFiles: CredentialFiles | undefined;
  /** The node's data directory, or else the temporary one. */
  readonly directory: string;
}

const RESTART_DELAY_MS = 2000;

export class FollowerProcess {
  readonly #server: Server;
  readonly #adopt: (socket: Socket) => void;
  #id: string | undefined;
  #child: ChildProcess | undefined;
  #restartTimer: Timer | undefined;

  /** `adopt` serves one of the child's pipes as an unrestricted client. */
  constructor(server: Server, adopt: (socket: Socket) => void) {
    this.#server = server;
    this.#adopt = adopt;
    server.following.onChange(() => this.#reconcile());
    this.#reconcile();
  }

  stop(): void {
    this.#restartTimer?.stop();
    this.#id = undefined;
    this.#child?.kill();
  }

  #reconcile(): void {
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
    const childConfig: FollowerConfig = {
      id,
      address: this.#addressOf(followed),
      tlsFiles: sourceTlsFiles(config),
      directory: resolve(dataDirOf(config) ?? tmpdir()),
    };
    const child = spawn(process.execPath, [process.argv[1], 'follow', INSIDE], {
      env: { ...process.env, [INSIDE_VARIABLE]: JSON.stringify(childConfig) },
      stdio: ['ignore', 'ignore', 'pipe', ...PIPES.map(() => 'pipe' as const)],
    });
    this.#child = child;
    for (const fd of PIPES) this.#adopt(child.stdio[fd] as Socket);
    log.info({ source }, 'replicating from the REPLICAOF source');
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      log.warn({ source, reason: text.trim() }, 'the copy is not in sync with its source');
    });
    child.on('error', ({ message }) => log.error({ reason: message }, 'the follower process could not be started'));
    child.on('exit', () => {
      if (followed.merges && this.#server.following.source === undefined) this.#removeLists();
      if (this.#id !== id) return;
      log.warn({ source }, 'the follower process exited and will be restarted');
      this.#restartTimer = timers.after(RESTART_DELAY_MS, () => this.#start(followed));
    });
  }

  #removeLists(): void {
    try {
      // The temporary directory may also hold the lists of other processes.
      const dir = dataDirOf(this.#server.config);
      if (dir !== undefined) removeOwnKeyFiles(dir);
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
