#!/usr/bin/env -S GLIBC_TUNABLES=glibc.malloc.hugetlb=1 node --max-semi-space-size=16 --use-largepages=silent --v8-pool-size=1
// Memory in large pages where Linux has them: it makes each page when it is first touched, and a start touches hundreds of megabytes.
// One thread beside the main one for V8's compiler and collector: four, of each node, keep requests from the processors of a small machine.
import { setFlagsFromString } from 'node:v8';
import { missingLibraryText } from './cli/missing-library.js';
import { asksFor } from './config/load-config.js';
import { helpText } from './config/option-table.js';
import { complain } from './process/complain.js';
import { versionText } from './protocol/product-version.js';

// Young buffers are freed at once, not by a thread that may lack a processor: V8 marks the whole heap where too many are left.
setFlagsFromString('--no-concurrent-array-buffer-sweeping');
// All objects begin in the young heap. V8 would put some straight into the old one, where dead ones keep others alive until the next full
// garbage collection. In some runs of a busy queue, garbage collection then took three times as long.
setFlagsFromString('--no-allocation-site-pretenuring');
// V8 optimises functions earlier than by default. A script passes through hundreds of small ones, which otherwise stay slow for thousands of
// requests. Node 20 counts bytecode, later versions count calls.
const isNode20 = process.versions.node.startsWith('20.');
setFlagsFromString(isNode20 ? '--interrupt-budget=40000' : '--invocation-count-for-turbofan=2000');

const argv = process.argv.slice(2);
const asked = asksFor(argv);
if (asked === 'help') process.stdout.write(helpText());
else if (asked === 'version') process.stdout.write(`cartwheel ${versionText()}\n`);
else if (asked === undefined) await serveNode();
else await runClient(asked);

/** Loads no more than this takes: no store, no node. */
async function runClient(name: 'status' | 'import' | 'export' | 'backup' | 'follow' | 'verify'): Promise<void> {
  const programs = {
    status: async () => (await import('./cli/status.js')).runStatus,
    import: async () => (await import('./cli/import.js')).runImport,
    export: async () => (await import('./cli/export.js')).runExport,
    backup: async () => (await import('./cli/export.js')).runBackup,
    verify: async () => (await import('./cli/verify.js')).runVerify,
    follow: async () => {
      const leaves = argv.some((word) => /^--to(?:=|$)/.test(word));
      return leaves ? (await import('./cli/follow-to.js')).runFollowTo : (await import('./cli/follow.js')).runFollow;
    },
  };
  const run = await programs[name]();
  const code = await run(argv.slice(1));
  // Nobody waits for nodes that have not answered yet.
  process.stdout.write('', () => process.exit(code));
}

async function serveNode(): Promise<void> {
  const { serve } = await import('./process/serve.js').catch((error: unknown) => {
    const missing = missingLibraryText(error);
    if (missing === undefined) throw error;
    complain('cartwheel', missing);
    process.exit(1);
  });
  await serve(argv);
}
