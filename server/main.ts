#!/usr/bin/env -S GLIBC_TUNABLES=glibc.malloc.hugetlb=1 node --max-semi-space-size=16 --initial-old-space-size=128 --use-largepages=silent --v8-pool-size=1 --no-memory-reducer
// The shebang enables huge pages on Linux, because startup touches hundreds of megabytes and each new page costs a page
// fault. It also limits V8 to one background thread for compilation and GC: on a small machine, four per node take CPU
// from requests. V8's memory reducer is off, because it makes an idle node lose its optimised code.
// The initial size of the old generation makes full collections rarer. A busy node with a small heap would otherwise
// run one every few seconds.
import { setFlagsFromString } from 'node:v8';
import { subcommandOf } from './config/load-config.js';
import { helpText } from './config/option-table.js';
import { EMBEDDED } from './embedded/messages.js';
import { isSupportedNode, NODE_REQUIREMENT } from './process/node-version.js';
import { versionText } from './protocol/product-version.js';

if (!isSupportedNode(process.version)) {
  process.stderr.write(`cartwheel: ${NODE_REQUIREMENT} is required, but this is ${process.version}\n`);
  process.exit(1);
}

// Reset this flag of the shebang, so that worker threads keep the default size.
setFlagsFromString('--initial-old-space-size=0');
// Few young objects survive, so coordinating a second thread costs more than copying them.
setFlagsFromString('--no-parallel-scavenge');
// Free young buffers synchronously. The background sweeper may be starved of CPU, and V8 marks the whole heap if too
// many buffers pile up.
setFlagsFromString('--no-concurrent-array-buffer-sweeping');
// Allocate all objects in the young generation. Pretenured objects that die keep others alive until the next full GC,
// which tripled GC time in some runs with a busy queue.
setFlagsFromString('--no-allocation-site-pretenuring');
// Let the heap double between full collections. V8 otherwise often allows less growth than the size of the young
// generation, and then starts marking again almost as soon as it has finished.
setFlagsFromString('--heap-growing-percent=100');
// Keep the hidden classes of short-lived objects, because V8 discards all optimised code that uses a collected one.
setFlagsFromString('--retain-maps-for-n-gc=1000000');
// Make V8 optimise functions earlier than by default. A script call passes through hundreds of small functions, which
// would otherwise stay slow for thousands of requests.
setFlagsFromString('--invocation-count-for-turbofan=2000');
// Keep optimised code small, which also shortens the warm-up: do not duplicate the first iteration of each loop.
setFlagsFromString('--no-turbo-loop-peeling');

const argv = process.argv.slice(2);
const action = subcommandOf(argv);
if (action === 'help') process.stdout.write(helpText());
else if (action === 'version') process.stdout.write(`cartwheel ${versionText()}\n`);
else if (argv[0] === EMBEDDED && process.send) (await import('./embedded/controlled-node.js')).obeyParent();
else if (action === undefined) await (await import('./process/serve.js')).serve(argv);
else if (action === 'pod') await (await import('./cli/pod/run-pod.js')).runPod(argv.slice(1));
else await runClient(action);

/** Runs a CLI subcommand. Imports only its own modules, not the storage engine or the server. */
async function runClient(
  name: 'status' | 'import' | 'restore' | 'export' | 'backup' | 'follow' | 'verify' | 'link',
): Promise<void> {
  const programs = {
    status: async () => (await import('./cli/status.js')).runStatus,
    import: async () => (await import('./cli/import.js')).runImport,
    restore: async () => (await import('./cli/import.js')).runRestore,
    export: async () => (await import('./cli/export.js')).runExport,
    backup: async () => (await import('./cli/backup.js')).runBackup,
    verify: async () => (await import('./cli/verify.js')).runVerify,
    link: async () => (await import('./cli/link.js')).runLink,
    follow: async () => {
      const isOutbound = argv.some((arg) => /^--to(?:=|$)/.test(arg));
      return isOutbound
        ? (await import('./cli/follow-to.js')).runFollowTo
        : (await import('./cli/follow.js')).runFollow;
    },
  };
  const run = await programs[name]();
  const code = await run(argv.slice(1));
  // Exit once stdout is flushed, without waiting for outstanding replies from nodes.
  process.stdout.write('', () => process.exit(code));
}
