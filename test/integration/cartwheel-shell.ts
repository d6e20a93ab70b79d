import { NODE_PROGRAM, nodeFlags } from '../../scripts/harness/processes/node-start.js';
import { type ProgramResult, runProgram } from './processes.js';

/**
 * Runs a Bash script in `dir`. It can use `cartwheel`, and `send PORT COMMAND`, which waits for the reply and discards
 * it.
 */
export function shell(dir: string, script: string): Promise<ProgramResult> {
  const program = [process.execPath, ...nodeFlags(), NODE_PROGRAM].map((word) => `'${word}'`).join(' ');
  const preamble = `set -o pipefail
    cd '${dir}'
    cartwheel() { ${program} "$@"; }
    send() { exec 3<> "/dev/tcp/127.0.0.1/$1"; printf '%s\\r\\n' "$2" >&3; read -r <&3; }`;
  return runProgram('bash', ['-c', `${preamble}\n${script}`]);
}
