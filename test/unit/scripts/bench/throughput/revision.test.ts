import test from 'ava';
import { lockedPackages } from '../../../../../scripts/bench/throughput/revision.js';

function lock(packages: object): string {
  return JSON.stringify({ lockfileVersion: 3, packages: { '': { name: 'cartwheel', version: '1.0.0' }, ...packages } });
}

const ROCKSDB = { version: '2.15.0' };

test('lockedPackages ignores the order of packages', (t) => {
  const [one, other] = [
    { 'node_modules/pino': { version: '10.4.0' } },
    { 'node_modules/@harperfast/rocksdb-js': ROCKSDB },
  ];
  t.is(lockedPackages(lock({ ...one, ...other })), lockedPackages(lock({ ...other, ...one })));
});

test('lockedPackages differs if a package is missing or has another version', (t) => {
  const own = lock({ 'node_modules/@harperfast/rocksdb-js': ROCKSDB });
  t.not(lockedPackages(own), lockedPackages(lock({ 'node_modules/@harperfast/rocksdb-js': { version: '2.15.1' } })));
  t.not(lockedPackages(own), lockedPackages(lock({})));
});
