/**
 * HOT PATH. Consecutive commands of a client on one key. If they are of different kinds, each would wait for a round
 * trip of the one before it, so they run as one job instead.
 */

import { binaryText, hasSameBytes } from '../../cluster/bytes/short-bytes.js';
import { toRead } from '../../cluster/executor/locked-key.js';
import { JOINED_COMMANDS_MAX } from '../net/connection/limits.js';
import type { Command } from '../protocol/catalog/command-table.js';
import { ACQUIRE } from '../protocol/catalog/order-class.js';
import type { Call } from './command.js';
import { ForwardedJob, type Request } from './forwarding/forwarded-job.js';
import { isPortable, isScript, mayTakeLong } from './forwarding/job-forwarding.js';
import { type Admitted, runJoined } from './joined-commands.js';
import { delay, delayableKeys, type Start } from './ordering.js';

const SINGLE_KEY = new WeakMap<Command, boolean>();

export class KeyPipeline {
  readonly #admitted: Admitted[];

  /** `runAlone` runs a command in the ordinary way. */
  private constructor(
    first: Admitted,
    private readonly runAlone: Start,
  ) {
    this.#admitted = [first];
  }

  static begin(call: Call, command: Command, runAlone: Start): KeyPipeline | undefined {
    return hasSingleKey(command) ? new KeyPipeline({ call, command, args: call.args }, runAlone) : undefined;
  }

  /** A script may hold the client's later requests, so it must start at once. */
  get isFull(): boolean {
    const admitted = this.#admitted;
    return admitted.length >= JOINED_COMMANDS_MAX || isScript(admitted[admitted.length - 1].command);
  }

  tryAdd(call: Call, command: Command): boolean {
    const [first] = this.#admitted;
    const key = hasSingleKey(command) ? call.args[1] : scriptKeyOf(call, command);
    if (key === undefined || call.job !== first.call.job || !hasSameBytes(key, first.args[1])) return false;
    this.#admitted.push({ call, command, args: call.args });
    return true;
  }

  /** The commands wait together, for all that any of them must follow. */
  run(): void {
    const admitted = this.#admitted;
    const [first] = admitted;
    const { order } = first.call.connection.requests;
    const classes = admitted.map(({ command, args }) => command.orderClassFor(args) ?? ACQUIRE);
    const rank = Math.max(...classes);
    const waits = order.mayWait(rank);
    if (waits) delay(first.call, rank, [binaryText(first.args[1])], () => this.#start());
    for (let at = 0; at < admitted.length; at++) order.enter(admitted[at].call.slot, classes[at]);
    if (waits) order.startReady();
    else this.#start();
  }

  #start(): void {
    if (!this.#isMixed || !this.#runTogether())
      for (const { call, command } of this.#admitted) this.runAlone(call, command);
  }

  /** Commands of one kind are combined by the session, which also combines those of different clients. */
  get #isMixed(): boolean {
    const admitted = this.#admitted;
    return admitted.some(({ command }) => command !== admitted[0].command) && admitted.some(needsLeader);
  }

  #runTogether(): boolean {
    const admitted = this.#admitted;
    const [{ call, args }] = admitted;
    const { server, connection, job } = call;
    const session = connection.clusterSession;
    const wanted = [toRead(job.addressOf(args[1]))];
    // Single commands can do without a leader or a read quorum in more cases.
    const leader = session.hasAllPrimaries(wanted[0].address) ? session.soleLeader(wanted) : undefined;
    if (leader === undefined || (admitted.some(mayTakeLong) && session.isOpen(wanted[0].address))) return false;
    const forwarded = leader.peer && ForwardedJob.of(call, wanted, admitted);
    if (forwarded !== undefined) forwarded.isSeparable = true;
    else if (leader.peer !== undefined) return false;
    server.node.paths['commands on one key run as one job']++;
    runJoined(admitted, wanted, forwarded);
    return true;
  }
}

function hasSingleKey(command: Command): boolean {
  let known = SINGLE_KEY.get(command);
  if (known === undefined) {
    const { flags, keys } = command.row;
    const isFirstArgument = keys?.first === 1 && keys.last === 1 && keys.find === undefined && keys.parts === undefined;
    // `MOVE` also writes the key in another database.
    known =
      isFirstArgument &&
      command.fullName !== 'move' &&
      isPortable(command) &&
      (flags.includes('write') || flags.includes('readonly'));
    SINGLE_KEY.set(command, known);
  }
  return known;
}

/** The key of a script that can use no other. */
function scriptKeyOf(call: Call, command: Command): Buffer | undefined {
  const keys = isScript(command) ? delayableKeys(call, command) : undefined;
  return keys?.length === 1 ? keys[0] : undefined;
}

function needsLeader({ command }: Request): boolean {
  return isScript(command) || command.row.flags.includes('write');
}
