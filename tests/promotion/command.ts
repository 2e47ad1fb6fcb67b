/**
 * The full drill as a command:
 * `node tests/promotion/main.ts [--pods=500] [--rounds=undo,promote] [--program=ETCD] [--first-port=PORT]`
 */
import { parseArgs } from 'node:util';
import { etcdPath, freePorts } from '@kv/harness';
import { portsFrom } from '@kv/harness/kubernetes';
import { ROUNDS, runDrill, type Round } from './drill.js';

function roundOf(text: string): Round {
  const round = ROUNDS.find((each) => each === text);
  if (round === undefined) throw new Error(`${text} is not one of ${ROUNDS.join(', ')}`);
  return round;
}

export async function main(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      pods: { type: 'string', default: '500' },
      rounds: { type: 'string', default: ROUNDS.join() },
      program: { type: 'string', default: etcdPath() },
      'first-port': { type: 'string' },
    },
  });
  const log = (line: string): void => {
    process.stdout.write(`${line}\n`);
  };
  // The control plane's processes are killed on exit, which a signal's default action would skip.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  const firstPort = values['first-port'];
  await runDrill({
    ports: firstPort === undefined ? freePorts : portsFrom(Number(firstPort)),
    program: values.program,
    pods: Number(values.pods),
    rounds: values.rounds.split(',').map(roundOf),
    log,
  });
  log('All checks have passed.');
}
