/**
 * The full drill as a command:
 * `node tests/kubernetes/namespace/main.ts [--pods=500] [--hold=120] [--rounds=history,backup+encrypted] [--program=ETCD] [--first-port=PORT]`
 */
import { parseArgs } from 'node:util';
import { freePorts } from '@kv/harness';
import { portsFrom } from '@kv/harness/kubernetes';
import { runDrill, type Round } from './drill.js';

function roundOf(text: string): Round {
  const [, source, encrypted] = /^(history|backup)(\+encrypted)?$/.exec(text) ?? [];
  if (source !== 'history' && source !== 'backup') throw new Error(`${text} is not a round`);
  return { source, isEncrypted: encrypted !== undefined };
}

export async function main(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      pods: { type: 'string', default: '500' },
      hold: { type: 'string', default: '120' },
      rounds: { type: 'string', default: 'history,backup,history+encrypted' },
      program: { type: 'string' },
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
    holdMs: 1000 * Number(values.hold),
    rounds: values.rounds.split(',').map(roundOf),
    log,
  });
  log('All checks have passed.');
}
