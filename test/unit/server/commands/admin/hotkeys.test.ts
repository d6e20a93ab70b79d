import test from 'ava';
import { slotOf } from '../../../../../cluster/ring/slots.js';
import { bulk, LiveServer } from '../live-server.js';

const live = await LiveServer.start();
test.after.always(() => live.stop());

/** Encodes the text as a bulk string for use in a regular expression. */
const escaped = (text: string) => bulk(text).replace('$', '\\$');

test.serial('HOTKEYS reports the keys with the most traffic', async (t) => {
  const client = await live.connect();
  t.is(await client.ask('HOTKEYS GET'), '$-1\r\n');
  t.is(await client.ask('HOTKEYS START METRICS 2 CPU NET COUNT 2'), '+OK\r\n');
  t.is(await client.ask('HOTKEYS START METRICS 1 NET'), '-ERR hotkey tracking session already in progress\r\n');
  await client.ask(`SET large ${'x'.repeat(1000)}`);
  await client.ask('GET large');
  await client.ask(`SET middle ${'x'.repeat(500)}`);
  await client.ask('SET small x');
  const report = await client.ask('HOTKEYS GET');
  t.regex(
    report,
    new RegExp(`${escaped('by-net-bytes')}\\*4\r\n${escaped('large')}:20\\d\\d\r\n${escaped('middle')}:5\\d\\d\r\n$`),
  );
  t.true(report.includes(`${bulk('tracking-active')}:1\r\n${bulk('sample-ratio')}:1\r\n`));
  t.is(await client.ask('HOTKEYS RESET'), '-ERR hotkey tracking session in progress, stop tracking first\r\n');
  t.is(await client.ask('HOTKEYS STOP'), '+OK\r\n');
  t.is(await client.ask('HOTKEYS STOP'), '$-1\r\n');
  t.true((await client.ask('HOTKEYS GET')).includes(`${bulk('tracking-active')}:0\r\n`));
  t.is(await client.ask('HOTKEYS RESET'), '+OK\r\n');
  t.is(await client.ask('HOTKEYS GET'), '$-1\r\n');
});

test.serial('HOTKEYS counts only keys in the selected slots', async (t) => {
  const client = await live.connect();
  const slot = slotOf(Buffer.from('a'));
  await client.ask(`HOTKEYS START METRICS 1 CPU SLOTS 2 ${slot + 1} ${slot}`);
  await client.ask('MSET a 1 b 2');
  const report = await client.ask('HOTKEYS GET');
  t.true(report.includes(`${bulk('selected-slots')}*1\r\n*2\r\n:${slot}\r\n:${slot + 1}\r\n`));
  t.regex(report, new RegExp(`${escaped('by-cpu-time-us')}\\*2\r\n${escaped('a')}:\\d+\r\n$`));
  await client.ask('HOTKEYS STOP');
});
