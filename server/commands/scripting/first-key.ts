/** Locates a script whose declared keys do not show where its data is: it has none, or only a prefix of its keys. */

import type { Address } from '../../../cluster/ring/address.js';
import { denialOf } from '../../acl/permission.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';
import { firstCommandOf } from '../../scripting/command-probe.js';
import { usesOnlyDeclaredKeys } from '../../scripting/declared-keys.js';
import { nameOf, type ScriptRequest } from '../../scripting/script-host.js';
import { isKeyAllowed } from '../arguments/key-argument.js';
import type { Call } from '../command.js';
import { JobForwarding } from '../forwarding/job-forwarding.js';

/**
 * HOT PATH. Returns the first key that the script will use, if that is a better guide than its declared keys. Such a
 * script may use any key, so its client's order does not depend on the keys that its job names.
 */
export function firstKeyOf(call: Call, request: ScriptRequest, declared: Address | undefined): Address | undefined {
  const { server, connection, job } = call;
  const { script, keys } = request;
  if (keys.length > 1 || job.isNested || connection.tracker !== undefined) return undefined;
  if (!server.node.anchors.mayHelp(declared) || usesOnlyDeclaredKeys(script, server.commands)) return undefined;
  const [forwarding, name] = [JobForwarding.of(server), `${nameOf(script)} probe`];
  if (forwarding.backsOff(name)) return undefined;
  const first = probe(call, request);
  const isUseful = first !== undefined && (declared === undefined || hasPrefix(first, declared));
  if (isUseful) forwarding.noteSuited(name);
  else forwarding.noteUnsuited(name);
  return isUseful ? first : undefined;
}

function hasPrefix({ key }: Address, { key: prefix }: Address): boolean {
  return key.length > prefix.length && key.startsWith(prefix);
}

function probe({ server, connection, job }: Call, request: ScriptRequest): Address | undefined {
  const engine = server.scripting.probeEngineOf(request.script);
  const args = firstCommandOf(engine, request, job.nowMs(), connection.replies.newBuffer());
  const command = args && server.commands.resolve(args);
  if (args === undefined || command?.matchesArity(args.length) !== true) return undefined;
  // A user must not be able to lock a key that it may not access.
  if (!job.user.isUnrestricted && denialOf(job.user, command, args) !== undefined) return undefined;
  const at = keyPositions(command.row, args)?.at(0);
  if (at === undefined || !isKeyAllowed(server, args[at])) return undefined;
  const first = connection.clusterSession.internedAddressOf(job.db, args[at]);
  return server.node.strict.covers(first) ? undefined : first;
}
