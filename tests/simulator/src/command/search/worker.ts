/** A worker process of a search. It runs one seed for each message from its parent, and responds with a report. */
import { simulatorCommand, type Options } from '../options.js';
import { runSeed, stackOf } from '../simulators.js';
import type { Job, Report } from './worker-process.js';

const MICROSECONDS_PER_MS = 1000;
let reportedCpuMs = 0;

async function run({ args, seed }: Job): Promise<void> {
  const options = simulatorCommand().parse(args, { from: 'user' }).opts<Options>();
  const result = await runSeed(seed, options);
  const { violation, counts } = result;
  const { user, system } = process.cpuUsage();
  const cpuMs = (user + system) / MICROSECONDS_PER_MS - reportedCpuMs;
  reportedCpuMs += cpuMs;
  const failure = violation && {
    kind: violation.kind,
    message: [violation.message, ...stackOf(result)].join('\n'),
  };
  process.send?.({ counts, cpuMs, ...(failure && { failure }) } satisfies Report);
}

// An unexpected error is left unhandled. It ends the process, and the parent reports the seed with the error's text.
process.on('message', (job: Job) => void run(job));
process.on('disconnect', () => process.exit());
