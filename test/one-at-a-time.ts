import test from 'ava';

let isSetUp = false;

/** Ava starts all tests of a process at once, unless they are serial. After this call they run one at a time. */
export function runOneAtATime(): void {
  if (isSetUp) return;
  isSetUp = true;
  let previous = Promise.resolve();
  test.beforeEach((t) => {
    const wait = previous;
    previous = new Promise((release) => {
      t.context = { release };
    });
    return wait;
  });
  test.afterEach.always((t) => (t.context as { release: () => void }).release());
}
