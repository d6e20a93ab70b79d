import type { ExecutionContext } from 'ava';
import type { Store, StoreWrite } from '../../../../../cluster/ports/store.js';

/** Awaits a promise, advancing fake time if the store uses it. */
export type Until = <T>(promise: Promise<T>) => Promise<T>;

export function write(store: Store, writes: readonly StoreWrite[], sync = false): Promise<void> {
  return new Promise((resolve, reject) => {
    store.write(writes, sync, (error) => (error === undefined ? resolve() : reject(error)));
  });
}

export function read(store: Store, key: Buffer): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    store.get(key, (error, value) => (error === undefined ? resolve(value) : reject(error)));
  });
}

/** Checks the behaviour that every `Store` implementation must have. */
export async function assertStoreContract(t: ExecutionContext, store: Store, until: Until): Promise<void> {
  const row = (key: string, value: string): StoreWrite => ({ key: Buffer.from(key), value: Buffer.from(value) });
  t.is(await until(read(store, Buffer.from('missing'))), undefined);
  await until(write(store, [row('b', '2'), row('a', '1'), row('c', '3'), row('d', '')]));
  t.is((await until(read(store, Buffer.from('b'))))?.toString(), '2');
  t.is((await until(read(store, Buffer.from('d'))))?.length, 0);

  const scan = store.scan(Buffer.from('a'), Buffer.from('d'));
  await until(write(store, [row('aa', 'late'), { key: Buffer.from('c'), value: undefined }], true));
  const first = await until(scan.next(2));
  const rest = await until(scan.next(2));
  await until(scan.close());
  t.deepEqual(
    [...first, ...rest].map(({ key, value }) => `${key}=${value}`),
    ['a=1', 'b=2', 'c=3'],
    'a scan sees a snapshot from when it was opened',
  );

  const later = store.scan(Buffer.from('a'), Buffer.from('z'));
  const all = await until(later.next(10));
  await until(later.close());
  t.deepEqual(
    all.map(({ key }) => key.toString()),
    ['a', 'aa', 'b', 'd'],
  );

  const reverse = store.scan(Buffer.from('a'), Buffer.from('d'), true);
  await until(write(store, [row('az', 'late')]));
  const last = [...(await until(reverse.next(1))), ...(await until(reverse.next(5)))];
  await until(reverse.close());
  t.deepEqual(
    last.map(({ key }) => key.toString()),
    ['b', 'aa', 'a'],
    'a reverse scan also sees a snapshot',
  );
  const prefix = 'long '.repeat(1_000);
  await until(
    write(
      store,
      ['1', '2', '3'].map((end) => row(prefix + end, '')),
    ),
  );
  for (const isReverse of [false, true]) {
    const long = store.scan(Buffer.from(`${prefix}2`), Buffer.from(`${prefix}3`), isReverse);
    const found = await until(long.next(5));
    await until(long.close());
    t.deepEqual(
      found.map(({ key }) => key.toString('latin1', prefix.length)),
      ['2'],
      'scan bounds may be very long',
    );
  }

  await until(Promise.all([write(store, [row('k', 'first')]), write(store, [row('k', 'second')], true)]));
  t.is((await until(read(store, Buffer.from('k'))))?.toString(), 'second');

  // The store must copy its input synchronously, even if the write is queued behind another.
  const memory = Buffer.alloc(100, 'o');
  const writes = [0, 1, 2].map((at) => {
    memory.fill(at);
    const [key, value] = [memory.subarray(0, 1), memory.subarray(0, 50 + at)];
    return write(store, [{ key, value }, row(`behind ${at}`, 'x')]);
  });
  memory.fill('z');
  await until(Promise.all(writes));
  for (const at of [0, 1, 2]) {
    t.deepEqual(await until(read(store, Buffer.alloc(1, at))), Buffer.alloc(50 + at, at));
    t.is((await until(read(store, Buffer.from(`behind ${at}`))))?.toString(), 'x');
  }
}
