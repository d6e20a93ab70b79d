/** HOT PATH. What a node knows about forwarding jobs to leaders: which may go, and which scripts each leader has. */

import type { NodeId } from '../../../cluster/ring/ring.js';
import { rowOf } from '../../../cluster/types/table.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { repliesSynchronously } from '../../protocol/catalog/described-command.js';
import { TYPE_MODULES } from '../../types/table.js';
import type { Server } from '../server.js';

/**
 * Number of calls that run at the origin after a job proves unsuited to forwarding. Doubles with each failed attempt.
 */
const BACKOFF_CALLS_MIN = 16;
const BACKOFF_CALLS_MAX = 4_096;
const BACKOFF_JOBS_MAX = 1_000;

const KEYLESS: readonly string[] = ['ping', 'echo', 'time', 'publish'];
/** These can read keys that they do not name. */
const SORTING: readonly string[] = ['sort', 'sort_ro'];
/** The command groups whose values are never stored as large collections. */
const ONE_ROW_GROUPS: readonly string[] = [
  'string',
  'hyperloglog',
  ...TYPE_MODULES.filter(({ name }) => rowOf(name).layout === 'one row').map(({ family }) => family.group),
];

const BY_SERVER = new WeakMap<Server, JobForwarding>();

export class JobForwarding {
  /** Backoff state by the name of a script, or by the commands of a job. */
  readonly #backoffs = new Map<string, { readonly calls: number; left: number }>();
  /** For each script source, the leaders that it has been sent to. */
  readonly #sentTo = new WeakMap<Buffer, Set<NodeId>>();
  readonly #hasRenamedCommands: boolean;

  private constructor(private readonly server: Server) {
    const { commands } = server;
    this.#hasRenamedCommands = commands.all.some((command) => commands.findFull(command.fullName) !== command);
  }

  static of(server: Server): JobForwarding {
    let forwarding = BY_SERVER.get(server);
    if (forwarding === undefined) {
      forwarding = new JobForwarding(server);
      BY_SERVER.set(server, forwarding);
    }
    return forwarding;
  }

  /** False if a setting of this node changes what commands do. It then neither forwards nor receives jobs. */
  get isOn(): boolean {
    return this.server.following.id === undefined && !this.#hasRenamedCommands;
  }

  /** Returns true, and consumes one backoff call, if the job recently proved unsuited to forwarding. */
  backsOff(name: string): boolean {
    const backoff = this.#backoffs.size === 0 ? undefined : this.#backoffs.get(name);
    return backoff !== undefined && backoff.left-- > 0;
  }

  noteSuited(name: string): void {
    if (this.#backoffs.size > 0 && (this.#backoffs.get(name)?.left ?? 0) < 0) this.#backoffs.delete(name);
  }

  noteUnsuited(name: string): void {
    const last = this.#backoffs.get(name);
    if (last !== undefined && last.left > 0) return;
    if (this.#backoffs.size >= BACKOFF_JOBS_MAX) this.#backoffs.clear();
    const calls = last === undefined ? BACKOFF_CALLS_MIN : Math.min(2 * last.calls, BACKOFF_CALLS_MAX);
    this.#backoffs.set(name, { calls, left: calls });
  }

  /** Returns true once for each source and leader, until `forgetSource`. */
  takeUnsent(source: Buffer, leader: NodeId): boolean {
    const leaders = this.#sentTo.get(source);
    if (leaders?.has(leader) === true) return false;
    this.#sentTo.set(source, new Set(leaders).add(leader));
    return true;
  }

  forgetSource(source: Buffer): void {
    this.#sentTo.delete(source);
  }
}

export function isScript({ row }: Command): boolean {
  return row.group === 'scripting' && row.keys !== undefined;
}

/** Whether a command does the same on any node, and needs nothing of the client's connection. */
export function isPortable(command: Command, args: readonly Buffer[]): boolean {
  const { row } = command;
  if (row.keys === undefined) return KEYLESS.includes(row.name);
  if (SORTING.includes(row.name)) return row.isSimple?.(args) === true;
  return isScript(command) || (repliesSynchronously(row) && row.group !== 'cluster');
}

/** Whether the command may visit all of a large collection. It runs in time slices only if it is a job of its own. */
export function mayTakeLong({ command }: { readonly command: Command }): boolean {
  const { flags, group, isBounded } = command.row;
  return !flags.includes('fast') && isBounded !== true && !ONE_ROW_GROUPS.includes(group) && !isScript(command);
}
