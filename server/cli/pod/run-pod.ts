import { messageOf } from '../../client/connection-options.js';
import { printError } from '../../process/print-error.js';
import { preStop } from './pre-stop.js';

const USAGE = `Usage: cartwheel pod start [--option value …]   run the node of a Kubernetes pod
       cartwheel pod pre-stop                   wait until the node can stop, or leave if the pod is scaled away

The Helm chart runs both commands, and sets the variables that they need.`;

/**
 * `cartwheel pod`. Exits with 1 on failure. Only `start` loads the server, because the hook shares the node's memory
 * limit.
 */
export async function runPod([action, ...options]: readonly string[]): Promise<void> {
  try {
    if (action === '--help' || options.includes('--help')) print(USAGE);
    else if (action === 'start') await (await import('./start.js')).start(options, process.env);
    else if (action === 'pre-stop' && options.length === 0) await preStop(process.env, print);
    else throw new Error(`expected start or pre-stop\n\n${USAGE}`);
  } catch (error) {
    printError('cartwheel pod', messageOf(error));
    process.exit(1);
  }
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
