/** `pnpm --filter @kv/bench backup-age`: what an old continuous backup costs, beside a young one. The clusters mostly idle, so they run side by side. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import { describeMachine } from '../machine.js';
import { figure, markdownTable } from '../report.js';
import { Site } from './site.js';

/** V8 returns the memory of a start within this time. */
const SETTLE_MS = 30_000;
const TARGETS = ['folder', 's3'];

function whole(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Not a whole number.');
  return Number(text);
}

const { days, minutes, targets, checks } = new Command('pnpm --filter @kv/bench backup-age')
  .description(
    'Compares three idle members whose backup is old with three whose backup has one day.',
  )
  .option('--days <number>', 'the age, at 2,880 files a day', whole, 365)
  .option('--minutes <number>', 'the idle time; with 0, only the commands are timed', whole, 10)
  .addOption(
    new Option('--targets <names...>', 'where the backups are').choices(TARGETS).default(TARGETS),
  )
  .option(
    '--checks',
    'also time snapshot list with its checks; a year takes a million inodes and 4 GiB',
    false,
  )
  .parse()
  .opts<{ days: number; minutes: number; targets: string[]; checks: boolean }>();

const plans = targets.flatMap((target) =>
  [1, Math.max(1, days)].map((age) => ({ target, days: age, checks })),
);
const sites = await Promise.all(plans.map((plan) => Site.create(plan)));
const onAll = (step: (site: Site) => Promise<void>): Promise<unknown> =>
  Promise.all(sites.map(step));
try {
  await onAll((site) => site.found());
  for (const site of sites) site.age();
  await onAll((site) => site.survey());
  await onAll((site) => site.start());
  if (minutes > 0) {
    await sleep(SETTLE_MS);
    await onAll((site) => site.idle(minutes));
    await onAll((site) => site.changeLeader());
  }
  for (const site of sites) await site.timeCommands();
  const rows = [...new Set(sites.flatMap(({ figures }) => [...figures.keys()]))].map((what) => [
    what,
    ...sites
      .map(({ figures }) => figures.get(what))
      .map((value) => (value === undefined ? '' : figure(value))),
  ]);
  const table = markdownTable(['', ...sites.map(({ name }) => name)], rows);
  process.stdout.write(`${describeMachine().join('\n')}\n\n${table}\n`);
} finally {
  await onAll((site) => site[Symbol.asyncDispose]());
}
