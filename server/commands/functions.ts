import type { FunctionIndex } from '../scripting/function-index.js';
import type { Server } from './server.js';

/** Returns the index of the Lua functions loaded on this node. */
export function functionsOf({ node, log, scripting }: Server): FunctionIndex {
  return scripting.functions.of(node.libraries.state, (reason) =>
    log.warn({ reason }, 'failed to load a function library'),
  );
}

export function functionOf(server: Server, name: Buffer): ReturnType<FunctionIndex['functions']['get']> {
  return functionsOf(server).functions.get(name.toString('latin1').toLowerCase());
}
