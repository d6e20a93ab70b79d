/** `CLUSTER MEET` and `CLUSTER FORGET`: an operator changes who is in the cluster. The words of the errors are Redis's. */
import { normalHost, PEER_PORT_OFFSET } from '../../../cluster/membership/peer-text.js';
import { parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { fail } from '../command-error.js';
import { answerChange, changeableMembership, knownNodeId } from './elastic.js';

const PORT_MAX = 65_535n;
const HOST = /^[\w.:%-]{1,253}$/;

/**
 * Waits until the two nodes have found each other, or says why they have not. Redis answers before it has tried. Takes
 * host names as well as addresses.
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
  const address = { host: normalHost(host), port: Number(port), peerPort: Number(peerPort) };
  void answerChange(server, slot, changeableMembership(server).meet(address));
}

function isPort(port: bigint): boolean {
  return port >= 1n && port <= PORT_MAX;
}

function runForget(call: Call): void {
  const { server, slot } = call;
  const id = knownNodeId(call);
  if (id === server.node.membership.self.id) fail("ERR I tried hard but I can't forget myself...");
  void answerChange(server, slot, changeableMembership(server).forget(id));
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
  summary: 'Unites this node and another one in one cluster',
  run: runMeet,
};
