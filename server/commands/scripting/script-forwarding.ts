/**
 * HOT PATH. Forwards scripts to the leader of their keys: decides which calls to forward, and encodes them.
 * `cluster/wire/PROTOCOL.md` specifies the format.
 */

import { FieldWriter } from '../../../cluster/bytes/byte-fields.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { JobContext, PortableContext } from '../../net/connection/job-context.js';
import type { ScriptRequest } from '../../scripting/script-host.js';
import type { Server } from '../server.js';

/** Maximum request size including the script's source, chosen so that a full batch fits into one frame. */
const REQUEST_BYTES_MAX = 120 * 1024;
const KEYS_MAX = 1_000;
const HEADER_BYTES = 64;
const LENGTH_BYTES = 4;
/**
 * Number of calls that run at the origin after a script proves unsuitable for forwarding. Doubles with each failed
 * attempt.
 */
const BACKOFF_CALLS_MIN = 16;
const BACKOFF_CALLS_MAX = 4_096;
const BACKOFF_SCRIPTS_MAX = 1_000;

const BY_SERVER = new WeakMap<Server, ScriptForwarding>();

export class ScriptForwarding {
  /** Backoff state by script name. */
  readonly #backoffs = new Map<string, { readonly calls: number; left: number }>();
  /** For each script source, the leaders that it has been sent to. */
  readonly #sentTo = new WeakMap<Buffer, Set<NodeId>>();
  readonly #hasRenamedCommands: boolean;

  private constructor(private readonly server: Server) {
    const { commands } = server;
    this.#hasRenamedCommands = commands.all.some((command) => commands.findFull(command.fullName) !== command);
  }

  static of(server: Server): ScriptForwarding {
    let forwarding = BY_SERVER.get(server);
    if (forwarding === undefined) {
      forwarding = new ScriptForwarding(server);
      BY_SERVER.set(server, forwarding);
    }
    return forwarding;
  }

  /** False if a setting of this node changes what the commands of a script do. It then neither forwards nor receives scripts. */
  get isOn(): boolean {
    const { events, following } = this.server;
    return !events.isOn && following.id === undefined && !this.#hasRenamedCommands;
  }

  /**
   * Whether this call may be forwarded. False if this node must check or observe the script's commands, or the request
   * is too large.
   */
  allows({ follows, tracker }: ClientConnection, job: JobContext, invocation: ScriptRequest): boolean {
    const { monitors, node } = this.server;
    if (!this.isOn || monitors.isOn || node.evictor.isOutOfMemory) return false;
    if (job.holdsLocks || !job.user.isUnrestricted || tracker !== undefined || follows !== undefined) return false;
    const { functionName, sha } = invocation.script;
    const text = functionName ?? node.scripts.get(sha);
    return (
      text !== undefined && invocation.keys.length <= KEYS_MAX && bytesOf(invocation) + text.length <= REQUEST_BYTES_MAX
    );
  }

  /** Returns true, and consumes one backoff call, if the script recently proved unsuitable for forwarding. */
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
    if (this.#backoffs.size >= BACKOFF_SCRIPTS_MAX) this.#backoffs.clear();
    const calls = last === undefined ? BACKOFF_CALLS_MIN : Math.min(2 * last.calls, BACKOFF_CALLS_MAX);
    this.#backoffs.set(name, { calls, left: calls });
    // The leader may have lost the script's source, so resend it next time.
    const text = this.server.node.scripts.get(name);
    if (text !== undefined) this.#sentTo.delete(text);
  }

  /** The request names no user, because only the scripts of unrestricted users are forwarded. */
  encode(invocation: ScriptRequest, { selected, db }: PortableContext, leader: NodeId): Buffer {
    const { script, keys, args, resp, isReadonly } = invocation;
    const writer = new FieldWriter(bytesOf(invocation)).u16(selected).u8(db).u8(resp).u8(Number(isReadonly));
    writer.text(script.sha).text(script.functionName ?? '');
    writer.optionalBytes(this.#unsentText(script.sha, leader)).u32(keys.length);
    for (const key of keys) writer.bytes(key);
    writer.u32(args.length);
    for (const argument of args) writer.bytes(argument);
    return writer.finish();
  }

  #unsentText(sha: string, leader: NodeId): Buffer | undefined {
    const text = this.server.node.scripts.get(sha);
    const leaders = text && this.#sentTo.get(text);
    if (text === undefined || leaders?.has(leader) === true) return undefined;
    this.#sentTo.set(text, new Set(leaders).add(leader));
    return text;
  }
}

function bytesOf({ keys, args }: ScriptRequest): number {
  return keys.reduce(plusWord, args.reduce(plusWord, HEADER_BYTES));
}

function plusWord(bytes: number, { length }: Buffer): number {
  return bytes + LENGTH_BYTES + length;
}
