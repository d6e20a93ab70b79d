/** `CLUSTER MEET` and `CLUSTER FORGET`: add and remove nodes. Error texts match Redis. */
import { normalizeHost, PEER_PORT_OFFSET } from '../../../cluster/membership/parse-peer.js';
import { parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { fail } from '../command-error.js';
import { changeableMembership, knownNodeId, replyAfterChange } from './membership-changes.js';

const PORT_MAX = 65_535n;
const HOST = /^[\w.:%-]{1,253}$/;

/**
 * Unlike Redis, replies only after the handshake has succeeded or failed. Accepts host names as well as IP addresses.
 */
function runMeet({ server, args, slot }: Call): void {
  const [host = '', portText = '', peerPortText] = args.slice(2).map((arg) => arg.toString('latin1'));
  if (args.length > 5) fail("ERR unknown subcommand or wrong number of arguments for 'meet'. Try CLUSTER HELP.");
  const port = parseInt64(args[3]);
  if (port === undefined) fail(`ERR Invalid TCP base port specified: ${portText}`, 'latin1');
  const peerPort = args[4] === undefined ? port + BigInt(PEER_PORT_OFFSET) : parseInt64(args[4]);
  if (peerPort === undefined) fail(`ERR Invalid TCP bus port specified: ${peerPortText}`, 'latin1');
  if (!HOST.test(host) || !isPort(port) || !isPort(peerPort)) {
    fail(`ERR Invalid node address specified: ${host}:${portText}`, 'latin1');
  }
  const address = { host: normalizeHost(host), port: Number(port), peerPort: Number(peerPort) };
  void replyAfterChange(server, slot, changeableMembership(server).meet(address));
}

function isPort(port: bigint): boolean {
  return port >= 1n && port <= PORT_MAX;
}

function runForget(call: Call): void {
  const { server, slot } = call;
  const id = knownNodeId(call);
  if (id === server.node.membership.self.id) fail("ERR I tried hard but I can't forget myself...");
  void replyAfterChange(server, slot, changeableMembership(server).forget(id));
}

export const forgetRow: CommandRow = {
  name: 'forget',
  complexity: 'O(1)',
  summary: 'Declares a node dead, so that the others take its partitions',
  run: runForget,
};

export const meetRow: CommandRow = {
  name: 'meet',
  complexity: 'O(1)',
  summary: 'Joins this node and another into one cluster',
  run: runMeet,
};
