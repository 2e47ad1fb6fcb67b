/** `trial`: gathers what a follower and the members of its source report, and prints the comparison. */
import { fromText } from '@kv/cli';
import { followService, type FollowSourceMember } from '@kv/proto/follow';
import { lineOf } from '../changes/json-lines.js';
import type { ClientConfig } from '../connect/config.js';
import { fetchPage, pageUrl } from '../connect/fetch-page.js';
import type { Command } from '../context.js';
import { metricsOf, parseMetrics } from '../doctor/gather/metrics.js';
import { ExitCode } from '../exit.js';
import { askStatus } from '../follower/ask.js';
import { trialLines, trialOf, type Trial, type Usage } from '../follower/trial-report.js';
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
  if (flags.bool('compare')) {
    // Hashing a large store takes longer than the default of --command-timeout.
    const timeoutMs = explicitTimeoutMs(flags, config);
    await orFail(client.call(followService.compare, {}, { timeoutMs }));
    status = (await orFail(askStatus(session))) ?? status;
  }
  const usages = await Promise.all(
    status.sourceMembers.map(async (each) => [each.id, await usageOf(each, config)] as const),
  );
  const report = trialOf({ nowMs: Date.now(), status, usages: new Map(usages) });
  if (session.isJson) io.stdout(lineOf({ ...report }));
  else io.stdout(fromText(`${trialLines(report).join('\n')}\n`));
  return EXIT_CODES[report.verdict];
};

/** Returns a text if the metrics cannot be read. Only an endpoint of `--follow` is asked, because the operator has chosen those. */
async function usageOf(
  { id, endpoint }: FollowSourceMember,
  config: ClientConfig,
): Promise<Usage | string> {
  if (endpoint === '') return 'it has not responded at an endpoint of --follow';
  const url = pageUrl(fromText(endpoint), '/metrics');
  try {
    const { status, text } = await fetchPage(url, config, config.commandTimeoutMs);
    if (status !== 200) return `${endpoint}/metrics has the status ${status}`;
    const families = parseMetrics(text);
    const { value } = metricsOf(families);
    // From this machine, the endpoint may lead elsewhere than from the follower's, and a load balancer leads to any member.
    if (value?.id !== id.toString(16)) return `another process responds at ${endpoint}`;
    const residentBytes = families.get('process_resident_memory_bytes')?.[0]?.value;
    return { residentBytes, isEtcd: value.isEtcd };
  } catch (error) {
    return `this machine cannot read ${endpoint}/metrics (${error instanceof Error ? error.message : String(error)})`;
  }
}
