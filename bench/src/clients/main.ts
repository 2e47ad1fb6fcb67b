/**
 * The program that plays one round on a private host. Its argument is the plan. It prints `ready` when its clients work, waits for a line of
 * input, and prints the outcome. The end of its input ends it.
 */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { serialize } from 'node:v8';
import { playRound, type Plan } from './round.js';

const input = createInterface(process.stdin).on('close', () => process.exit(1));
const outcome = await playRound(JSON.parse(process.argv[2] ?? '') as Plan, async () => {
  process.stdout.write('ready\n');
  await once(input, 'line');
});
// JSON has no Infinity.
process.stdout.write(`${serialize(outcome).toString('base64')}\n`, () => process.exit(0));
