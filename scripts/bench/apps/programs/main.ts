/** The process of one application. `../application-run.ts` starts it in a new process group, and ends that group. */
import assert from 'node:assert';
import { APPLICATIONS } from '../applications.js';
import { Life, type Report, type Settings } from './life.js';

const settings: Settings = JSON.parse(process.argv[2]);
const report = (message: Report): void => void process.send?.(message);
const life = new Life(settings, report);
process.on('uncaughtException', life.fail);
// If the benchmark is killed, no worker may outlive it.
process.on('disconnect', () => process.kill(-process.pid, 'SIGKILL'));

const application = APPLICATIONS.find(({ name }) => name === settings.application);
assert(application, `there is no application '${settings.application}'`);
const run = await application.load();
await run(life);
report({ kind: 'done' });
