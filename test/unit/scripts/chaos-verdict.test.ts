import test from 'ava';
import { Ledger, type Outcome, type Write, type WriteKind } from '../../../scripts/verify/chaos/ledger.js';
import { violationsOf } from '../../../scripts/verify/chaos/verdict.js';

const PORT = 7001;

/** Builds a ledger of sequential writes that take 10 ms each. */
class Scenario {
  readonly ledger = new Ledger();
  #nowMs = 0;

  /** Records a SET and returns its value. */
  set(key: string, outcome: Outcome = 'acknowledged', kind: WriteKind = 'set'): string {
    return this.#end(this.ledger.begin(key, kind, PORT, this.#nowMs), outcome);
  }

  delete(key: string, outcome: Outcome = 'acknowledged'): void {
    this.set(key, outcome, 'delete');
  }

  /** Records a cart write by a client that had read `items`. Returns the write id, which also names the added item. */
  cart(
    key: string,
    items: readonly string[],
    removed: readonly string[] = [],
    outcome: Outcome = 'acknowledged',
  ): string {
    const write = this.ledger.beginCart(key, items, removed, PORT, this.#nowMs);
    this.#end(write, outcome);
    return write.id;
  }

  /** Records a transfer with a unique amount: 1, then 2, and so on. */
  move(from: string, to: string, outcome: Outcome = 'acknowledged'): void {
    this.#end(this.ledger.beginTransfer(from, to, PORT, this.#nowMs), outcome);
  }

  /**
   * @param final the siblings of each key, newest first
   * @param shown the result of a plain GET, if it is not the first sibling
   */
  violations(
    final: Readonly<Record<string, readonly string[]>>,
    shown: Readonly<Record<string, string | null>> = {},
  ): string {
    const states = Object.entries(final).map(([key, siblings]) => {
      const value = key in shown ? (shown[key] ?? null) : (siblings[0] ?? null);
      return [key, { siblings, shown: new Map([[PORT, value]]) }] as const;
    });
    return violationsOf(this.ledger, new Map(states)).join('\n');
  }

  #end(write: Write, outcome: Outcome): string {
    this.#nowMs += 10;
    write.outcome = outcome;
    if (outcome !== 'unknown') write.endMs = this.#nowMs;
    this.#nowMs += 1;
    return `${write.id}.`;
  }
}

test('the final value may be the last acknowledged write or a later one with an unknown outcome', (t) => {
  const scenario = new Scenario();
  scenario.set('k');
  const last = scenario.set('k');
  const unknown = scenario.set('k', 'unknown');
  t.is(scenario.violations({ k: [last] }), '');
  t.is(scenario.violations({ k: [unknown] }), '');
  t.is(scenario.violations({ k: [unknown, last] }), '');
});

test('an acknowledged write is lost if only earlier writes remain', (t) => {
  const scenario = new Scenario();
  const first = scenario.set('k');
  scenario.set('k');
  t.regex(scenario.violations({ k: [first] }), /^lost write: k/);
  t.regex(scenario.violations({ k: [] }), /^lost write: k/);
});

test('an older sibling that wins over a newer one is a violation', (t) => {
  const scenario = new Scenario();
  const first = scenario.set('k');
  const second = scenario.set('k');
  t.regex(scenario.violations({ k: [first, second] }), /^an older value is shown: k/);
  t.is(scenario.violations({ k: [second, first] }), '');
});

test('a key may be absent only if a delete followed its last write', (t) => {
  const scenario = new Scenario();
  scenario.set('k');
  scenario.delete('k');
  t.is(scenario.violations({ k: [] }), '');
  scenario.set('k');
  t.regex(scenario.violations({ k: [] }), /^lost write: k/);
});

test('a value visible after a delete is a violation, unless the delete had no effect', (t) => {
  const scenario = new Scenario();
  const first = scenario.set('k');
  scenario.delete('k');
  t.regex(scenario.violations({ k: [first] }), /^a deleted value came back: k/);
  t.is(scenario.violations({ k: [first] }, { k: null }), '');
  const second = scenario.set('k', 'unknown');
  t.is(scenario.violations({ k: [second] }), '');

  const other = new Scenario();
  const value = other.set('k');
  other.delete('k', 'without effect');
  t.is(other.violations({ k: [value] }), '');
});

test('neither an expired value nor its predecessor may be visible', (t) => {
  const scenario = new Scenario();
  const first = scenario.set('k');
  const expiring = scenario.set('k', 'acknowledged', 'fleeting');
  t.is(scenario.violations({ k: [] }), '');
  t.regex(scenario.violations({ k: [expiring] }), /^an expired value is shown: k/);
  t.regex(scenario.violations({ k: [first] }), /^a deleted value came back: k/);
});

test('a stored write that GET does not return is a violation', (t) => {
  const scenario = new Scenario();
  const value = scenario.set('k');
  t.regex(scenario.violations({ k: [value] }, { k: null }), /^nothing is shown: k/);
});

test('a value that was never written to the key, or was refused, is a violation', (t) => {
  const scenario = new Scenario();
  const other = scenario.set('other');
  const refused = scenario.set('k', 'refused');
  t.regex(scenario.violations({ k: [other], other: [other] }), /^value from nowhere: k/);
  t.regex(scenario.violations({ k: [refused], other: [other] }), /^refused write is there: k/);
});

test('a cart item is lost unless a sibling has it or a write removed it', (t) => {
  const scenario = new Scenario();
  const milk = scenario.cart('cart:1', []);
  const bread = scenario.cart('cart:1', [milk]);
  t.is(scenario.violations({ 'cart:1': [`${milk}.${milk}`, `${bread}.${milk},${bread}`] }), '');
  t.regex(scenario.violations({ 'cart:1': [`${milk}.${milk}`] }), /^lost item: cart:1/);
  const emptied = scenario.cart('cart:1', [milk, bread], [bread], 'unknown');
  t.is(scenario.violations({ 'cart:1': [`${emptied}.${milk}`] }), '');
});

test('a cart item with an unknown outcome may be missing until an acknowledged write includes it', (t) => {
  const scenario = new Scenario();
  const milk = scenario.cart('cart:1', [], [], 'unknown');
  t.is(scenario.violations({ 'cart:1': [] }), '');
  const bread = scenario.cart('cart:1', [milk]);
  t.regex(scenario.violations({ 'cart:1': [`${bread}.${bread}`] }), /^lost item: cart:1/);
});

test('all nodes must agree on a counter that sums all acknowledged and some unknown increments', (t) => {
  const ledger = new Ledger();
  const add = (amount: number, outcome: Write['outcome']): void => {
    ledger.beginAddition('count:1', amount, 7001, 0).outcome = outcome;
  };
  add(5, 'acknowledged');
  add(3, 'acknowledged');
  add(4, 'unknown');
  add(100, 'refused');
  const violations = (...values: (string | null)[]): string[] =>
    violationsOf(
      ledger,
      new Map([['count:1', { siblings: [], shown: new Map(values.map((value, i) => [i, value])) }]]),
    );
  t.deepEqual(violations('8', '8'), []);
  t.deepEqual(violations('12'), []);
  for (const wrong of ['7', '13', '108', null]) t.is(violations(wrong).length, 1, `${wrong}`);
  t.is(violations('8', '12').length, 1);
});

test('a transfer must change both accounts or neither', (t) => {
  const scenario = new Scenario();
  scenario.move('a', 'b');
  scenario.move('b', 'a', 'unknown');
  t.is(scenario.violations({ a: ['-1'], b: ['1'] }), '');
  t.is(scenario.violations({ a: ['1'], b: ['-1'] }), '');
  t.regex(scenario.violations({ a: ['1'], b: ['1'] }), /^wrong sum: 2 in all: a 1, b 1, through port/);
  t.regex(scenario.violations({ a: ['-1'], b: [] }), /^wrong sum: -1 in all: a -1, b nothing/);
});
