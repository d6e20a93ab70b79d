/** HOT PATH. Decides which keys a script's job locks first, and where it may be sent (`cluster/routing/README.md`). */

import { toRead, type WantedKey } from '../../../cluster/executor/locked-key.js';
import { nameOf, type ScriptRequest } from '../../scripting/script-host.js';
import { isKeyAllowed } from '../arguments/key-argument.js';
import type { Call } from '../command.js';
import { ForwardedJob } from '../forwarding/forwarded-job.js';
import { JobForwarding } from '../forwarding/job-forwarding.js';
import type { Anchor } from '../forwarding/job-message.js';
import { firstKeyOf } from './first-key.js';

export interface ScriptRoute {
  /** Identifies the script and its route for the backoff of forwarding. */
  readonly name: string;
  readonly wanted: WantedKey[];
  /** 'alone': no key needs another node. 'leader': this node is expected to lead all keys of the script. */
  readonly here: 'alone' | 'leader' | undefined;
  readonly forwarded: ForwardedJob | undefined;
}

export function routeOf(call: Call, request: ScriptRequest): ScriptRoute {
  const { server, connection, job } = call;
  const { clusterSession } = connection;
  const { anchors } = server.node;
  const name = nameOf(request.script);
  const declared = request.keys
    .filter((key) => isKeyAllowed(server, key))
    .map((key) => toRead(clusterSession.internedAddressOf(job.db, key)));
  const first = firstKeyOf(call, request, declared.at(0)?.address);
  if (first === undefined) return routeToLeader(call, name, declared, undefined);
  const anchor = anchors.of(first);
  const role = anchor.isGuess === true ? 'prefix' : 'key';
  // Each role has its own backoff, so a script gets a new chance as soon as its prefix is claimed.
  const route = routeToLeader(call, `${name} ${role}`, [anchor], { key: anchor.address.key, role });
  if (route.here !== undefined || route.forwarded !== undefined) return route;
  const wanted = declared.length > 0 ? declared : [toRead(first)];
  const hosted: Anchor = { key: wanted[0].address.key, role: 'host' };
  const forwarded = anchors.mayHost(wanted) ? forwardedJob(call, name, wanted, hosted) : undefined;
  return { name, wanted, here: undefined, forwarded };
}

function routeToLeader(call: Call, name: string, wanted: WantedKey[], anchor: Anchor | undefined): ScriptRoute {
  const { clusterSession } = call.connection;
  if (wanted.length === 0 || clusterSession.locksImmediately(wanted[0].address))
    return { name, wanted, here: 'alone', forwarded: undefined };
  const leader = clusterSession.soleLeader(wanted);
  if (leader === undefined || leader.peer !== undefined)
    return { name, wanted, here: undefined, forwarded: forwardedJob(call, name, wanted, anchor) };
  const here = JobForwarding.of(call.server).backsOff(name) ? undefined : 'leader';
  return { name, wanted, here, forwarded: undefined };
}

function forwardedJob(
  call: Call,
  name: string,
  wanted: readonly WantedKey[],
  anchor: Anchor | undefined,
): ForwardedJob | undefined {
  const { command } = call.slot;
  return command && ForwardedJob.of(call, wanted, [{ command, args: call.args }], [], name, anchor);
}
