import { readFileSync } from 'node:fs';
import test from 'ava';
import * as fc from 'fast-check';
import { readFollowOptions } from '../../../../server/cli/follow-options.js';
import { readFollowToOptions } from '../../../../server/cli/follow-to-options.js';
import { REMOTE_SOURCE, REMOTE_TARGET } from '../../../../server/cli/remote-options.js';
import type { NodeAddress } from '../../../../server/client/connection-options.js';
import { TestAuthority } from '../../../integration/certificates.js';
import { SEED } from '../../../run-mode.js';

const ignore = (): void => undefined;
const passwords = fc.string({ unit: fc.constantFrom(...'@:/#%?=[] a1é'), minLength: 1 });

function read(url: string, values = {}, environment = {}): NodeAddress | string {
  return REMOTE_SOURCE.read(url, values, environment, ignore);
}

function addressWith(password: string, user = 'default'): NodeAddress {
  return { host: 'db.test', port: 7000, credentials: { user, password }, tls: undefined };
}

test(`any percent-encoded password is decoded (seed ${SEED})`, async (t) => {
  const property = fc.property(passwords, (password) => {
    t.deepEqual(read(`redis://ann:${encodeURIComponent(password)}@db.test:7000`), addressWith(password, 'ann'));
  });
  await fc.assert(property, { seed: SEED });
});

test('a password with @ : / # % needs no encoding', (t) => {
  for (const password of ['p@ss:w/o#r%d', 'a@b/c', 'a@b#c', '/', '#', '100%', '%zz', '%ff', '123/4', 'a?b', ':@:']) {
    t.deepEqual(read(`redis://:${password}@db.test:7000`), addressWith(password));
  }
});

test(`no part of a raw password becomes the host (seed ${SEED})`, async (t) => {
  const property = fc.property(fc.constantFrom('', 'ann'), passwords, (user, password) => {
    const address = read(`redis://${user}:${password}@db.test:7000`);
    if (typeof address === 'string') t.regex(address, /ambiguous/);
    else t.like(address, { host: 'db.test', port: 7000 });
  });
  await fc.assert(property, { seed: SEED, numRuns: 1000 });
});

test('an ambiguous address is rejected', (t) => {
  for (const url of ['ann:123/x@db', 'db?password=a@b', ':pw@db/0?name=a@b', ':pw@db:6379#a@b', '[::1]:1/@b']) {
    t.regex(String(read(`redis://${url}`)), /ambiguous/, url);
  }
});

test('no error repeats the password', (t) => {
  const lines = [
    ['redis://:secret'],
    ['redis://ann:secret'],
    ['redis://:secret@'],
    ['redis://:secret@db:99999'],
    ['http://:secret@db'],
    ['redis://db?password=secret'],
    ['redis://db', 'redis://:secret@db'],
    ['redis://:my', 'secret', 'word@db'],
  ];
  for (const argv of lines) {
    for (const error of [readFollowOptions(argv, {}), readFollowToOptions(['--to', ...argv], {})]) {
      t.is(typeof error, 'string', argv.join(' '));
      t.notRegex(String(error), /secret/);
    }
  }
});

test('the password comes from the environment unless the address has one', (t) => {
  const environment = { REDIS_SOURCE_PASSWORD: 'a%40@', REDIS_TARGET_PASSWORD: 'other', REDISCLI_AUTH: 'ours' };
  t.deepEqual(read('redis://db.test:7000', {}, environment), addressWith('a%40@'));
  t.deepEqual(read('redis://ann@db.test:7000', {}, environment), addressWith('a%40@', 'ann'));
  t.deepEqual(read('redis://:own@db.test:7000', {}, environment), addressWith('own'));
  t.deepEqual(REMOTE_TARGET.read('redis://db.test:7000', {}, environment, ignore), addressWith('other'));
  t.like(read('redis://db.test', {}, { REDISCLI_AUTH: 'ours' }), { port: 6379, credentials: undefined });
});

test('a database or query in the address is never ignored silently', (t) => {
  t.regex(String(read('redis://db/3')), /all databases: remove the number/);
  t.regex(String(read('redis://db?db=3')), /must not have a query/);
  t.regex(String(read('redis://db/three')), /must end after/);
  const warnings: string[] = [];
  for (const url of ['redis://db/', 'redis://db/0']) {
    t.like(
      REMOTE_SOURCE.read(url, {}, {}, (text) => warnings.push(text)),
      { host: 'db' },
    );
  }
  t.deepEqual(warnings, ['the address names a database, but this command always covers all databases']);
});

test('TLS options apply to the remote server only, and are checked before connecting', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const [{ cert, key }, other] = [await authority.issue('client'), await authority.issue('other')];
  const files = { ca: readFileSync(authority.ca), cert: readFileSync(cert), key: readFileSync(key) };
  const flags = (role: string): string[] =>
    Object.entries({ cacert: authority.ca, cert, key }).flatMap(([name, path]) => [`--${role}-${name}`, path]);
  t.like(readFollowOptions(['rediss://db.test', ...flags('source')], {}), {
    source: { tls: { ...files, servername: 'db.test', rejectUnauthorized: true, checkServerIdentity: undefined } },
    address: { tls: undefined },
  });
  t.like(readFollowToOptions(['--to', 'rediss://db', ...flags('target'), '--target-sni=x', '--target-insecure'], {}), {
    to: { tls: { ...files, servername: 'x', rejectUnauthorized: false } },
    from: { tls: undefined },
  });
  t.regex(String(read('redis://db', { 'source-cacert': authority.ca })), /--source-cacert needs .* rediss:/);
  t.regex(String(read('rediss://db', { 'source-cert': cert })), /--source-cert and --source-key: expected both/);
  t.regex(String(read('rediss://db', { 'source-cacert': `${cert}.missing` })), /--source-cacert: ENOENT/);
  t.regex(String(read('rediss://db', { 'source-cacert': 'package.json' })), /is not a PEM file/);
  t.regex(String(read('rediss://db', { 'source-cert': cert, 'source-key': other.key })), /key values mismatch/);
});
