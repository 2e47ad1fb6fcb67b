/** Reads the command line of `recover`, and connects it to the machines. */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '@kv/base';
import { ExitCode } from '@kv/ctl';
import { toText, type FlagSet } from '@kv/ctl/grammar';
import { tellJanitor, withJanitor } from '../../janitor.js';
import { failure, type UtilityCommand } from '../../utility.js';
import { backupKeyWarnings, exposureWarnings } from '../folder/check.js';
import { withFolder } from '../folder/open.js';
import { FETCHED_COPY } from '../folder/ports.js';
import { printer, waitMsOf } from '../machine/actions.js';
import { wakePractice } from '../machine/laptop/run.js';
import { openReach, operatorOf } from './reach.js';
import { recover, type RecoverOptions } from './recover.js';

/** The flags that change the plan, as the operator would type them again. */
const flagsToRepeat = (flags: FlagSet): string[] => [
  ...['from', 'archive', 'backup'].flatMap((name) =>
    flags.isSet(name) ? [`--${name}`, toText(flags.string(name))] : [],
  ),
  ...(flags.isSet('seen-revision') ? ['--seen-revision', String(flags.uint('seen-revision'))] : []),
  ...['ssh-option', 'without'].flatMap((name) =>
    flags.strings(name).flatMap((value) => [`--${name}`, toText(value)]),
  ),
];

export const recoverCluster: UtilityCommand = async (utility) => {
  const { flags } = utility;
  const [dir = '', ...moves] = utility.args;
  const optional = (name: string): string | undefined => {
    if (!flags.isSet(name)) return undefined;
    // An unset variable of the shell must not choose the default.
    if (flags.string(name) === '') throw failure(`--${name} is empty`);
    return toText(flags.string(name));
  };
  await using reach = await openReach(dir, utility, optional('archive'));
  const from = optional('from');
  const seenRevision = Number(flags.uint('seen-revision'));
  if (seenRevision > Number.MAX_SAFE_INTEGER / 2) throw failure('--seen-revision is too large');
  const print = printer(utility);
  const options: RecoverOptions = {
    hostOf: reach.hostOf,
    workstation: reach.workstation,
    moves,
    without: flags.strings('without').map(toText),
    from,
    isFile: from !== undefined && statSync(from, { throwIfNoEntry: false })?.isFile() === true,
    backup: optional('backup'),
    seenRevision,
    isDryRun: flags.bool('dry-run'),
    waitMs: waitMsOf(utility),
    print,
    operator: operatorOf(utility),
    args: [...moves, ...flagsToRepeat(flags)],
    timing: { wallMs: () => systemClock.wallMs(), sleep },
    beforeChange: () => wakePractice(dir, print),
  };
  const report = await withFolder(dir, (draft) =>
    withJanitor(async () => {
      await tellJanitor(draft.shown(FETCHED_COPY));
      return [
        ...(await recover(draft, options)),
        ...(await backupKeyWarnings(draft)),
        ...exposureWarnings(draft),
      ];
    }),
  );
  for (const line of report) print(line);
  return ExitCode.success;
};
