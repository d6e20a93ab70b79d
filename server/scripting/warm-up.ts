import { createHash } from 'node:crypto';
import { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { BufferPool } from '../protocol/resp/reply-memory.js';
import type { ScriptEngine } from './script-engine.js';
import type { ScriptHost } from './script-host.js';

const TEXT = Buffer.from(
  "local count = redis.call('incr', KEYS[1]) if count > tonumber(ARGV[1]) then return {count} end",
);
const HOST: ScriptHost = {
  call: () => Buffer.from(':1\r\n'),
  mayRun: () => true,
  log: () => undefined,
  mustStop: () => undefined,
};

/**
 * Runs a script that touches no data, and returns its reply. V8 compiles the interpreter on first use, which would
 * otherwise stall all clients at a node's first script.
 */
export function warmUpLua(engine: ScriptEngine): string {
  const script = { sha: createHash('sha1').update(TEXT).digest('hex'), text: TEXT };
  const out = new ReplyBuffer(new BufferPool());
  engine.run(script, [Buffer.from('key')], [Buffer.from('0')], HOST, out);
  return out.takeAll().toString();
}
