/**
 * HOT PATH. Runs scripts that other nodes forward to this leader. The origin node publishes their pub/sub messages and
 * updates the command statistics.
 */

import { type FieldReader, FieldWriter, readEach, readFields } from '../../../cluster/bytes/byte-fields.js';
import type { TransactionBody } from '../../../cluster/executor/keys.js';
import { toRead, type WantedKey } from '../../../cluster/executor/locked-key.js';
import { PROGRAM_REPLY_BYTES_MAX } from '../../../cluster/routing/limits.js';
import type { ReceivedProgram } from '../../../cluster/routing/serve-programs.js';
import type { User } from '../../acl/user.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { JobContext } from '../../net/connection/job-context.js';
import type { ClientListener } from '../../net/connection/listener.js';
import { sha1 } from '../../scripting/host-functions.js';
import type { Script, ScriptRequest } from '../../scripting/script-host.js';
import { parseScriptShebang } from '../../scripting/shebang.js';
import type { Server } from '../server.js';
import { functionsOf } from './run-script.js';
import { ScriptForwarding } from './script-forwarding.js';
import { MESSAGES, ScriptExecution } from './script-operation.js';

const EFFECTS_BYTES_EXPECTED = 128;
/** Tells an origin of an earlier release to order the script as one that uses undeclared keys, which is always safe. */
const MAY_USE_UNDECLARED = 1;

class ReceivedScript extends ScriptExecution implements ReceivedProgram {
  readonly wanted: readonly WantedKey[];

  constructor(server: Server, connection: ClientConnection, job: JobContext, invocation: ScriptRequest) {
    super(server, connection, job, invocation);
    const { clusterSession } = connection;
    const { db } = job;
    this.wanted = invocation.keys.map((key) => toRead(clusterSession.internedAddressOf(db, key)));
  }

  readonly run: TransactionBody = (within, end) => this.execute(within, end, undefined, true);

  takeReply(): Buffer | undefined {
    const { reply } = this;
    const fits = !reply.isOverfull && reply.length <= PROGRAM_REPLY_BYTES_MAX;
    const writer = fits ? new FieldWriter(reply.length + EFFECTS_BYTES_EXPECTED).bytes(reply.takeAll()) : undefined;
    reply.clear();
    if (writer === undefined) return undefined;
    MESSAGES.write(writer.u8(MAY_USE_UNDECLARED), this.outbox);
    this.record.write(writer);
    return writer.finish();
  }
}

/** Starts serving scripts forwarded by other nodes. */
export function receiveScripts(server: Server, listener: ClientListener): void {
  const forwarding = ScriptForwarding.of(server);
  const unrestricted = server.access.users.unrestricted();
  const findUser = (name: string | undefined): User | undefined =>
    name === undefined ? unrestricted : server.access.users.find(name);
  let connection: ClientConnection | undefined;
  const read = (reader: FieldReader): ReceivedScript | undefined => {
    const [selected, db, resp, isReadonly] = [reader.u16(), reader.u8(), reader.u8(), reader.u8() !== 0];
    const script = findScript(server, reader.text(), reader.text(), reader.optionalBytes());
    const word = (): Buffer => reader.bytes();
    const [keys, args] = [readEach(reader, word), readEach(reader, word)];
    if (script === undefined || !forwarding.isOn || selected >= server.config.databases) return undefined;
    connection ??= listener.detachedConnection();
    const job = JobContext.restore({ selected, db, user: undefined }, connection.clusterSession, findUser);
    if (job === undefined) return undefined;
    // Skip the out-of-memory check: the origin node has already made it.
    const invocation = {
      script,
      keys,
      args,
      command: [],
      resp: resp === 3 ? 3 : 2,
      isReadonly,
      allowsOom: true,
    } as const;
    return new ReceivedScript(server, connection, job, invocation);
  };
  server.node.receivePrograms((request) => readFields(request, read));
}

function findScript(server: Server, sha: string, functionName: string, sent: Buffer | undefined): Script | undefined {
  if (functionName !== '') {
    const script = functionsOf(server).functions.get(functionName.toLowerCase())?.script;
    return script?.sha === sha ? script : undefined;
  }
  const { scripts } = server.node;
  if (sent !== undefined) scripts.add(sha1(sent), Buffer.from(sent));
  const text = scripts.get(sha);
  const heading = text && parseScriptShebang({ sha, text });
  return typeof heading === 'object' ? heading.script : undefined;
}
