/** `trial`: gathers what a follower and the members of its source report, and prints the comparison. */
import { fromText } from '@kv/cli';
import { followService } from '@kv/proto/follow';
import { lineOf } from '../changes/json-lines.js';
import type { Command } from '../context.js';
import { ExitCode } from '../exit.js';
import { askStatus } from '../follower/ask.js';
import { sourceUsages } from '../follower/source-usage.js';
import { trialLines, trialOf, type Trial } from '../follower/trial-report.js';
import { explicitTimeoutMs, orFail } from './shared/calls.js';
import { openFollower } from './shared/follower.js';

/** They are those of `doctor` for a warning and for a critical finding. */
const EXIT_CODES: Readonly<Record<Trial['verdict'], ExitCode>> = {
  equal: ExitCode.success,
  incomplete: 6,
  different: 7,
};

export const trial: Command = async (context) => {
  const { flags, io } = context;
  const session = await openFollower(context, 'trial');
  const { client, config } = session;
  let { status } = session;
  // A promoted member has no source left to compare with, as the first line of its report says.
  if (flags.bool('compare') && status.state !== 'promoted') {
    // Hashing a large store takes longer than the default of --command-timeout.
    const timeoutMs = explicitTimeoutMs(flags, config);
    await orFail(client.call(followService.compare, {}, { timeoutMs }));
    status = (await orFail(askStatus(session))) ?? status;
  }
  const report = trialOf({ nowMs: Date.now(), status, usages: await sourceUsages(status, config) });
  if (session.isJson) io.stdout(lineOf({ ...report }));
  else io.stdout(fromText(`${trialLines(report).join('\n')}\n`));
  return EXIT_CODES[report.verdict];
};
