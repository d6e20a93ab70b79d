/** A program that prints the examples which fail under the mutation with the given index. */
import { MUTATIONS, mutate } from './mutations.js';

mutate(MUTATIONS[Number(process.argv[2])]);
const { runExamples } = await import('./examples.js');
console.log((await runExamples({ smallElementsMax: 512 })).join('\n'));
