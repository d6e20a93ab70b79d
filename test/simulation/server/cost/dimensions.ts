/** Scales one thing at a time by a hundred, and reports the cases whose cost grows more than it does in Redis. */
import { isReadOnly } from './case-rows.js';
import { hasRepeats, keysOf } from './case-syntax.js';
import type { Case, StateKind } from './cases.js';
import { type Bounds, CONSTANT, excessOf, LINEAR, leastOf, PIPELINED, SCALE, SEARCHED } from './growth.js';
import { type Cost, type Meter, type Settings, type Shape, withMeter } from './meter.js';
import { UNTOUCHED_STATE } from './untouched-state.js';

const STATE_ITEMS = 3;
const REPEATS = 3;
const ELEMENTS = 12;
/** Both sizes are stored as large collections, because a small one is read and written whole. */
const SMALL_ELEMENTS_MAX = 8;
/** Limits at which a collection has one form at both numbers of arguments. A conversion has a cost of its own. */
const STAYS_SMALL: Settings = { smallElementsMax: 1_024, thresholds: { smallBytesMax: 64 * 1024 } };
const ALWAYS_LARGE: Settings = { smallElementsMax: REPEATS };
/** A cost that seems too high is measured again after different pauses, to miss periodic work. */
const RETRIES = 2;
const RETRY_QUIET_US = 230_000;
/** A packed collection compares names byte by byte, in a search of logarithmic depth. */
const SEARCH_STEPS = 5;
/** A pipeline on one key makes it grow, and each command on a small collection may visit all of it. */
const GROWING_KEY_STEPS = 10;
const WITHOUT_ELEMENTS = ['new', 'string', 'hll'];

/** The counts that grow too much, by the text of the case. */
export type Findings = Map<string, string[]>;

type Dimension = (cases: readonly Case[]) => Promise<Findings>;

function measure(meter: Meter, { text }: Case, shape: Shape, quietUs?: number): Promise<Cost> {
  return meter.measure(text, shape, isReadOnly(text), quietUs);
}

class Comparison {
  readonly findings: Findings = new Map();

  constructor(private readonly meter: Meter) {}

  /** Returns the cost in the given shape, and records a finding if it exceeds the bounds. */
  async check(each: Case, small: Cost, shape: Shape, bounds: Bounds): Promise<Cost> {
    let large = await measure(this.meter, each, shape);
    for (let left = RETRIES; left > 0 && excessOf(small, large, bounds).length > 0; left--)
      large = leastOf(large, await measure(this.meter, each, shape, left * RETRY_QUIET_US));
    const excess = excessOf(small, large, bounds);
    if (excess.length > 0) this.findings.set(each.text, [...(this.findings.get(each.text) ?? []), ...excess]);
    return large;
  }
}

function boundsIn({ linearIn, movesState }: Case, kind: StateKind): Bounds {
  return !linearIn.includes(kind) ? CONSTANT : movesState ? LINEAR : SEARCHED;
}

/** Measures each case in two shapes. */
function byShape(
  applies: (text: string) => boolean,
  [small, large]: readonly [Shape, Shape],
  bounds: (each: Case) => Bounds,
  settings: Settings = {},
): Dimension {
  return (cases) =>
    withMeter(settings, async (meter) => {
      const comparison = new Comparison(meter);
      for (const each of cases.filter(({ text }) => applies(text)))
        await comparison.check(each, await measure(meter, each, small), large, bounds(each));
      return comparison.findings;
    });
}

function repeats(applies: (text: string) => boolean, settings: Settings): Dimension {
  const shapes = [{ repeats: REPEATS }, { repeats: REPEATS * SCALE }] as const;
  return byShape(applies, shapes, () => withMoreSteps(LINEAR, 2), settings);
}

function pipeline(applies: (text: string) => boolean, shape: Shape): Dimension {
  const bounds = shape.hasOneKey ? withMoreSteps(PIPELINED, GROWING_KEY_STEPS) : PIPELINED;
  return byShape(applies, [shape, { ...shape, length: SCALE }], () => bounds);
}

function withMoreSteps(bounds: Bounds, factor: number): Bounds {
  return { ...bounds, steps: bounds.steps * factor };
}

/**
 * Most cases are measured before and after all state has grown. Those that may grow with one kind are measured after
 * each, which also spares a flush from running once the state that it removes has grown.
 */
const untouchedState: Dimension = (cases) =>
  withMeter({}, async (meter) => {
    const comparison = new Comparison(meter);
    const numbers = Array.from({ length: STATE_ITEMS * SCALE }, (_, at) => at);
    const kinds = Object.entries(UNTOUCHED_STATE) as [keyof typeof UNTOUCHED_STATE, typeof UNTOUCHED_STATE.keys][];
    const staged = cases.filter(({ linearIn }) => linearIn.some((kind) => kind !== 'elements'));
    const others = cases.filter((each) => !staged.includes(each));
    const costs = new Map<Case, Cost>();
    for (const [, grow] of kinds) await grow(meter, numbers.slice(0, STATE_ITEMS));
    for (const each of [...others, ...staged]) {
      // The first run may load or compile something.
      await measure(meter, each, {});
      costs.set(each, await measure(meter, each, {}));
    }
    const checkAll = async (some: readonly Case[], kind: StateKind): Promise<void> => {
      for (const each of some) {
        const before = costs.get(each);
        if (before !== undefined) costs.set(each, await comparison.check(each, before, {}, boundsIn(each, kind)));
      }
    };
    for (const [kind, grow] of kinds) {
      for (const each of staged) if (each.text.includes('FLUSH') && each.linearIn.at(-1) === kind) costs.delete(each);
      await grow(meter, numbers.slice(STATE_ITEMS));
      await meter.stage.sleep(RETRY_QUIET_US);
      await checkAll(staged, kind);
    }
    await checkAll(others, 'keys');
    return comparison.findings;
  });

const hasKeys = (text: string): boolean => keysOf(text.split(' => ').at(-1) ?? '').size > 0;
const hasElements = (text: string): boolean =>
  [...keysOf(text).values()].some((type) => !WITHOUT_ELEMENTS.includes(type));

export const DIMENSIONS = {
  'other state': untouchedState,
  'other elements': byShape(
    hasElements,
    [{ elements: ELEMENTS }, { elements: ELEMENTS * SCALE }],
    (each) => withMoreSteps(boundsIn(each, 'elements'), SEARCH_STEPS),
    { smallElementsMax: SMALL_ELEMENTS_MAX },
  ),
  arguments: repeats(hasRepeats, STAYS_SMALL),
  'arguments on a large collection': repeats((text) => hasRepeats(text) && hasElements(text), ALWAYS_LARGE),
  'a pipeline': pipeline(() => true, {}),
  'a pipeline on one key': pipeline(hasKeys, { hasOneKey: true }),
  'a pipeline with writes to other keys': pipeline(() => true, { writes: 'other keys' }),
  'a pipeline with writes to its key': pipeline(hasKeys, { hasOneKey: true, writes: 'its key' }),
} as const satisfies Record<string, Dimension>;

export type DimensionName = keyof typeof DIMENSIONS;
