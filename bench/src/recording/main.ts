/** `pnpm --filter @kv/bench record`: records the objects of the Kubernetes workload from a real kube-apiserver. */
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ControlPlane, PATIENT_FLAGS, portsFrom } from '@kv/harness/kubernetes';
import { Command, InvalidArgumentError } from 'commander';
import { Random } from '../kubernetes/random.js';
import { figure, markdownTable } from '../report.js';
import { ApplicationMaker } from './applications.js';
import { FIXTURE_FILE, writeFixture } from './fixture.js';
import { likenessOf } from './likeness.js';
import { fixtureOf, record } from './record.js';

const NODES = 16;

function positive(text: string): number {
  if (!/^[1-9]\d*$/.test(text))
    throw new InvalidArgumentError('It is not a positive whole number.');
  return Number(text);
}

const options = new Command('pnpm --filter @kv/bench record')
  .description('Records the objects of the Kubernetes workload from a real kube-apiserver.')
  .option('--deployments <number>', 'made-up applications', positive, 64)
  .option('--seed <number>', 'chooses the applications', positive, 1)
  .option('--output <file>', 'the fixture to write', FIXTURE_FILE)
  .option('--raw <folder>', 'also writes every recorded value there, as REVISION_KEY')
  .option('--program <file>', 'the store to run (default: bin/etcd)')
  .option('--port <number>', 'first of the ten ports that servers take', positive, 21_700)
  .parse()
  .opts<{
    deployments: number;
    seed: number;
    output: string;
    raw?: string;
    program?: string;
    port: number;
  }>();

const say = (line: string): void => {
  process.stderr.write(`${line}\n`);
};
// An exit, unlike the signal's default action, stops the processes and deletes their data.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));

const maker = new ApplicationMaker(new Random(options.seed));
const applications = Array.from({ length: options.deployments }, () => maker.next());
await using plane = await ControlPlane.start({
  ports: portsFrom(options.port),
  program: options.program,
  memberFlags: PATIENT_FLAGS,
  apiServerFlags: ['--etcd-compaction-interval=0'],
  nodes: NODES,
  reportsEveryStage: true,
  images: applications.map(({ image }) => image),
});
say('the control plane has started');
const recording = await record(plane, applications, say);
if (options.raw !== undefined) {
  mkdirSync(options.raw, { recursive: true });
  for (const { key, value, revision } of recording.versions) {
    const name = `${String(revision).padStart(6, '0')}${key.replace('/registry', '').replaceAll('/', '_')}`;
    writeFileSync(join(options.raw, name), value);
  }
}
const fixture = fixtureOf(recording, applications);
mkdirSync(dirname(options.output), { recursive: true });
writeFixture(options.output, fixture);
say(
  `recorded ${recording.versions.length} values; ${options.output} has ${fixture.length} of them in ${statSync(options.output).size} bytes`,
);
const rows = likenessOf(fixture).map((row) => [
  row.what,
  figure(row.recorded),
  figure(row.generated),
]);
process.stdout.write(`${markdownTable(['bytes', 'recorded', 'generated'], rows)}\n`);
