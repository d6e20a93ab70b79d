import test from 'ava';
import { PREFIX_WINDOWS_MAX } from '../../../../../cluster/services/scan/limits.js';
import { FIRST_POSITION } from '../../../../../cluster/services/scan/scan-position.js';
import { KeyWindows } from '../../../../../cluster/services/scan/windows.js';
import { ScriptedScan } from './scripted-scan.js';

test('concurrent scans with many prefixes share a window of a small partition', async (t) => {
  const scan = await ScriptedScan.open();
  const windows = new KeyWindows(scan.node.world, scan.node.replica, () => 1);
  const builds = Array.from({ length: 20 }, (_, at) => windows.build(0, FIRST_POSITION, `user${at}:`));
  t.is(new Set(await scan.settled(Promise.all(builds))).size, PREFIX_WINDOWS_MAX + 1);
});
