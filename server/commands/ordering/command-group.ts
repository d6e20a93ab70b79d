/**
 * HOT PATH. Commands of a client that wait together, and then run as one job instead of a round trip each. They are
 * commands on one key or, with `command-order full`, any that wait behind one another.
 */

import { binaryText, hasSameBytes } from '../../../cluster/bytes/short-bytes.js';
import { toRead, type WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Address } from '../../../cluster/ring/address.js';
import { AFTER_ALL } from '../../net/connection/command-order.js';
import type { Joinable, OrderedReply } from '../../net/connection/delayed-commands.js';
import { JOINED_COMMANDS_MAX } from '../../net/connection/limits.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { ACQUIRE, RELEASE } from '../../protocol/catalog/order-class.js';
import { passesSearches } from '../../search/commands/connection-searches.js';
import { hasFullOrder, locksInFullOrder } from '../barriers/full-order.js';
import type { Call } from '../command.js';
import { ForwardedJob, type Request } from '../forwarding/forwarded-job.js';
import { isPortable, isScript, mayTakeLong } from '../forwarding/job-forwarding.js';
import { type Admitted, runJoined } from './joined-commands.js';
import { delay, delayableKeys, type Start, usesOtherDatabase } from './ordering.js';

/** The command groups whose writes are updates of a string or a key, which the session sends one by one. */
const UPDATE_GROUPS: readonly string[] = ['string', 'bitmap', 'generic'];
/** For each command, the most arguments with which its only key is the first. 0 if it never joins others. */
const SINGLE_KEY_ARGUMENTS_MAX = new WeakMap<Command, number>();

/**
 * Whether the command runs together with its neighbours. If not, those before it have their place in the order.
 * `runAlone` runs a command in the ordinary way.
 */
export function joinsOthers(call: Call, command: Command, runAlone: Start): boolean {
  const { server, connection } = call;
  const { requests } = connection;
  const isRepeated = command === requests.lastRun;
  requests.lastRun = command;
  const open = requests.pipeline as CommandGroup | undefined;
  if (open?.tryAdd(call, command) === true) {
    if (open.isFull) requests.runPipeline();
    return true;
  }
  if (open !== undefined) requests.runPipeline();
  if (hasFullOrder(call)) return waitsInFullOrder(call, command, runAlone);
  // A long run of one command rarely ends with another on the same key, and is not worth delaying.
  const mayBeJoined = !isRepeated && requests.hasMore;
  if (!mayBeJoined && !requests.order.hasDelayed) return false;
  if (connection.tracker !== undefined || !hasSingleKey(command, call.args)) return false;
  if (server.events.isOn && server.node.pubSub.isFull) return false;
  const group = new CommandGroup({ call, command, args: call.args }, runAlone, undefined);
  if (mayBeJoined) requests.pipeline = group;
  else group.run();
  return true;
}

/** Returns false if the command must run alone. */
function waitsInFullOrder(call: Call, command: Command, runAlone: Start): boolean {
  const { server, connection, job, args, slot } = call;
  const addresses =
    isScript(command) || !locksInFullOrder(command)
      ? undefined
      : delayableKeys(call, command)?.map((key) => job.addressOf(key));
  if (addresses === undefined || addresses.some((address) => server.node.strict.covers(address))) return false;
  if (mayTakeLong({ command }) && addresses.some((address) => job.keys.isOpen(address))) return false;
  const { order } = connection.requests;
  const group = new CommandGroup({ call, command, args }, runAlone, addresses.map(toRead));
  delay(call, AFTER_ALL, undefined, () => group.start(), group);
  order.enter(slot, RELEASE);
  order.startReady();
  return true;
}

class CommandGroup implements Joinable {
  readonly context: unknown;
  #admitted: Admitted[];

  /** `wanted` is given in full order. Otherwise all commands have the same single key. */
  constructor(
    first: Admitted,
    private readonly runAlone: Start,
    private readonly wanted: WantedKey[] | undefined,
  ) {
    this.context = first.call.job;
    this.#admitted = [first];
  }

  get isFull(): boolean {
    return this.#admitted.length >= JOINED_COMMANDS_MAX || this.#hasScript;
  }

  /**
   * A script ends its group. It may hold the client's later requests, and if it is killed or runs too long, it takes the
   * other commands' writes with it.
   */
  get #hasScript(): boolean {
    return isScript(this.#admitted[this.#admitted.length - 1].command);
  }

  /** Adds the client's next command, if it has the same key. */
  tryAdd(call: Call, command: Command): boolean {
    const [first] = this.#admitted;
    const key = hasSingleKey(command, call.args) ? call.args[1] : scriptKeyOf(call, command);
    if (key === undefined || call.job !== first.call.job || !hasSameBytes(key, first.args[1])) return false;
    this.#admitted.push({ call, command, args: call.args });
    return true;
  }

  replies(): readonly OrderedReply[] {
    return this.#admitted.map(({ call }) => call.slot);
  }

  absorb(next: Joinable): boolean {
    if (!(next instanceof CommandGroup)) return false;
    const [admitted, more] = [this.#admitted, next.#admitted];
    if (this.#hasScript || next.#hasScript || admitted.length + more.length > JOINED_COMMANDS_MAX) return false;
    if ((this.wanted === undefined) !== (next.wanted === undefined)) return false;
    // A job publishes its events together, so they would overtake those of the commands on other keys in between.
    if (this.wanted === undefined && admitted[0].call.server.events.isOn) return false;
    admitted.push(...more);
    this.wanted?.push(...(next.wanted ?? []));
    next.#admitted = [];
    return true;
  }

  /** Gives the commands of one key their place in the order. They wait for all that any of them must follow. */
  run(): void {
    const admitted = this.#admitted;
    const [{ call, args }] = admitted;
    const { order } = call.connection.requests;
    const classes = admitted.map((each) => each.command.orderClassFor(each.args) ?? ACQUIRE);
    const rank = Math.max(...classes);
    const waits =
      order.mayWait(rank) &&
      (order.mayWait(rank, 'search') || !admitted.every((each) => passesSearches(each.call, each.command)));
    if (waits) delay(call, rank, [binaryText(args[1])], () => this.start(), this);
    for (let at = 0; at < admitted.length; at++) order.enter(admitted[at].call.slot, classes[at]);
    if (waits) order.startReady();
    else this.start();
  }

  start(): void {
    const { wanted } = this;
    const admitted = this.#admitted;
    if (admitted.length === 0) return;
    if (wanted !== undefined && (admitted.length > 1 || admitted[0].command.row.flags.includes('readonly')))
      runJoined(admitted, wanted, ForwardedJob.of(admitted[0].call, wanted, admitted));
    else if (!this.#runOnKey())
      for (const { call, command } of admitted)
        if (!call.connection.clusterSession.hasBacklog || !joinsBacklog(call, command)) this.runAlone(call, command);
  }

  /** The session combines reads, and the repetitions of a collection command with those of other clients too. */
  get #savesRoundTrips(): boolean {
    const admitted = this.#admitted;
    const { command: first } = admitted[0];
    if (admitted.length === 1 || !admitted.some(needsLeader)) return false;
    return UPDATE_GROUPS.includes(first.row.group) || admitted.some(({ command }) => command !== first);
  }

  #runOnKey(): boolean {
    const [{ call, args }] = this.#admitted;
    const session = call.connection.clusterSession;
    const saves = this.#savesRoundTrips;
    if (!saves && !session.hasBacklog) return false;
    const address = call.job.addressOf(args[1]);
    return (saves || session.hasBacklogOn(address)) && tryAsJob(this.#admitted, [address]);
  }
}

/**
 * Behind requests that the session could not combine, a command runs as a job, because consecutive jobs share their
 * round trips. Returns false if it must run in the ordinary way.
 */
export function joinsBacklog(call: Call, command: Command): boolean {
  const { connection, job, args } = call;
  if (job.isNested || isScript(command) || usesOtherDatabase(command) || hasFullOrder(call)) return false;
  const addresses = delayableKeys(call, command)?.map((key) => job.addressOf(key));
  if (addresses?.some((address) => connection.clusterSession.hasBacklogOn(address)) !== true) return false;
  // Most other commands with several keys are jobs already.
  if (addresses.length > 1 && (!command.row.flags.includes('readonly') || mayTakeLong({ command }))) return false;
  return tryAsJob([{ call, command, args }], addresses);
}

function tryAsJob(admitted: readonly Admitted[], addresses: readonly Address[]): boolean {
  const [{ call }] = admitted;
  const { server, connection } = call;
  const session = connection.clusterSession;
  const wanted = addresses.map(toRead);
  // Single commands can do without a leader or a read quorum in more cases.
  if (wanted.some((key) => !session.hasAllPrimaries(key.address) || session.soleLeader([key]) === undefined))
    return false;
  if (admitted.some(mayTakeLong) && session.isOpen(addresses[0])) return false;
  const peer = session.soleLeader(wanted)?.peer;
  const forwarded = peer && ForwardedJob.of(call, wanted, admitted);
  if (forwarded !== undefined) forwarded.isSeparable = true;
  else if (peer !== undefined) return false;
  server.node.paths['commands on one key run as one job']++;
  runJoined(admitted, wanted, forwarded);
  return true;
}

function hasSingleKey(command: Command, args: readonly Buffer[]): boolean {
  let argumentsMax = SINGLE_KEY_ARGUMENTS_MAX.get(command);
  if (argumentsMax === undefined) {
    argumentsMax = singleKeyArgumentsMax(command);
    SINGLE_KEY_ARGUMENTS_MAX.set(command, argumentsMax);
  }
  return args.length <= argumentsMax;
}

function singleKeyArgumentsMax(command: Command): number {
  const { flags, keys } = command.row;
  if (keys?.first !== 1 || keys.find !== undefined || keys.parts !== undefined || !isPortable(command, [])) return 0;
  if (usesOtherDatabase(command) || !(flags.includes('write') || flags.includes('readonly'))) return 0;
  if (keys.last === 1) return Number.POSITIVE_INFINITY;
  return keys.last === -1 ? 1 + keys.step : 0;
}

/** The key of a script that can use no other. */
function scriptKeyOf(call: Call, command: Command): Buffer | undefined {
  const keys = isScript(command) ? delayableKeys(call, command) : undefined;
  return keys?.length === 1 ? keys[0] : undefined;
}

function needsLeader({ command }: Request): boolean {
  return isScript(command) || command.row.flags.includes('write');
}
