import test from 'ava';
import { LongScripts } from '../../../../server/scripting/long-script.js';
import type { ScriptHost } from '../../../../server/scripting/script-host.js';

const HOST: ScriptHost = {
  call: () => ({ error: 'ERR there are no commands here' }),
  mayRun: () => undefined,
  log: () => undefined,
  mustStop: () => undefined,
};

test('scripts queue at the worker thread limit, and can be killed while queued', async (t) => {
  const scripts = new LongScripts(1);
  const run = (text: string, msMax: number): Promise<string> =>
    new Promise((resolve) => {
      const script = { script: { sha: text, text: Buffer.from(text) }, keys: [], args: [], resp: 2 } as const;
      scripts.run(script, [], HOST, msMax, (_end, reply) => resolve(reply.toString()));
    });
  const ended: string[] = [];
  const all = [run('while true do end', 0), run('return 2', 0), run('return 3', 0)].map(async (reply) =>
    ended.push(await reply),
  );
  const [endless, second] = scripts.running;
  second?.end('ERR the second');
  await all[1];
  endless?.end('ERR the first');
  await Promise.all(all);
  t.deepEqual(ended, ['-ERR the second\r\n', '-ERR the first\r\n', ':3\r\n']);
  t.is(scripts.running.length, 0);
});

test("a script keeps waiting for a command's reply after a spurious wake-up", async (t) => {
  const { notify } = Atomics;
  t.teardown(() => {
    Atomics.notify = notify;
  });
  let signal: Int32Array | undefined;
  Atomics.notify = (array: Int32Array | BigInt64Array, index: number): number => {
    if (!(array instanceof Int32Array)) return 0;
    signal = array;
    return notify(array, index);
  };
  const pause = new Int32Array(new SharedArrayBuffer(4));
  const call = (): Buffer => {
    if (signal !== undefined) notify(signal, 0);
    // Give the worker time to continue, wrongly, without its reply.
    Atomics.wait(pause, 0, 0, 20);
    return Buffer.from(':1\r\n');
  };
  const text = 'local sum = 0 for i = 1, 5 do sum = sum + redis.call("x") end return sum';
  const script = { script: { sha: text, text: Buffer.from(text) }, keys: [], args: [], resp: 2 } as const;
  const reply = await new Promise<string>((resolve) => {
    new LongScripts().run(script, [], { ...HOST, call }, 0, (_end, bytes) => resolve(bytes.toString()));
  });
  t.is(reply, ':5\r\n');
});

test('a script is not ended while its grace period grows', async (t) => {
  const script = { sha: '', text: Buffer.alloc(0) };
  const graces = [1, 2, 3, 3];
  const nextGrace = (): number => graces.shift() ?? 0;
  t.regex(await new Promise<string>((end) => new LongScripts().watch(script, [], 1, end, nextGrace)), /lua-time-limit/);
  t.deepEqual(graces, []);
});
