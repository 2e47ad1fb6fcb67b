/** `compaction`, `defrag` and `move-leader`. */
import { parseInt64, parseUint64 } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import { kvService } from '@kv/proto/kv';
import { MoveLeaderRequest, maintenanceService } from '@kv/proto/maintenance';
import { errorText } from '../connect/error-text.js';
import type { Configuration } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import { sentenceReport } from '../print/reports.js';
import { hexId } from '../print/rows.js';
import { endpointsOf } from './endpoint.js';
import { ask, numberArgument, oneArgument, orFail, Stopwatch } from './shared/calls.js';

/** `compaction`: discards the history before a revision. */
export async function compaction(context: CommandContext): Promise<ExitCode> {
  const text = oneArgument(context.args, 'compaction command needs 1 argument');
  const revision = parseInt64(text, 10);
  const physical = context.flags.bool('physical');
  const session = await context.open();
  await ask(session, kvService.compact, { revision, physical });
  context.io.stdout(`compacted revision ${revision}\n`);
  return ExitCode.success;
}

/** `defrag`: defragments the store of each endpoint, one after the other. */
export async function defrag(context: CommandContext): Promise<ExitCode> {
  const configuration = await context.configure();
  const settings = { timeoutMs: configuration.config.commandTimeoutMs };
  let failures = 0;
  for (const endpoint of await endpointsOf(context, configuration)) {
    const client = await configuration.connect([endpoint]);
    const stopwatch = new Stopwatch();
    try {
      await client.call(maintenanceService.defragment, {}, settings);
      context.io.stdout(
        `Finished defragmenting etcd member[${endpoint}]. took ${stopwatch.elapsed()}\n`,
      );
    } catch (error) {
      failures += 1;
      context.io.stderr(
        `Failed to defragment etcd member[${endpoint}]. took ${stopwatch.elapsed()}. (${errorText(error)})\n`,
      );
    } finally {
      await client.close();
    }
  }
  return failures === 0 ? ExitCode.success : ExitCode.error;
}

/** `move-leader`: finds the leader among the endpoints, and asks it to transfer leadership to another member. */
export async function moveLeader(context: CommandContext): Promise<ExitCode> {
  const text = oneArgument(context.args, 'move-leader command needs 1 argument');
  const target = numberArgument(() => parseUint64(text, 16), String);
  const configuration = await context.configure({ needsOneMember: true });
  const { config, printer } = configuration;
  const settings = { timeoutMs: config.commandTimeoutMs };
  const { client, id } = await findLeader(configuration);
  const { unhealthyTargetHint } = await import('./shared/target-health.js');
  const hint = await unhealthyTargetHint(client, config, target);
  if (hint !== undefined) context.io.stderr(`Hint: ${hint}\n`);
  const method = maintenanceService.moveLeader;
  const request = MoveLeaderRequest.create({ targetID: target });
  const answer = await orFail(client.call(method, request, settings));
  const sentence = `Leadership transferred from ${hexId(id)} to ${hexId(target)}`;
  printer.report(sentenceReport(method, answer, sentence));
  return ExitCode.success;
}

/** As in etcdctl, an endpoint that does not respond ends the search. */
async function findLeader({
  config,
  connect,
}: Configuration): Promise<{ readonly client: RawClient; readonly id: bigint }> {
  const settings = { timeoutMs: config.commandTimeoutMs };
  // This reports the error if there are no endpoints at all.
  await (await connect(config.endpoints)).close();
  for (const endpoint of config.endpoints) {
    const client = await connect([endpoint]);
    const call = client.call(maintenanceService.status, {}, settings);
    const { header, leader } = await orFail(call);
    if (header?.memberId === leader) return { client, id: leader };
    await client.close();
  }
  throw badArgs(`no leader endpoint given at [${config.endpoints.join(' ')}]`);
}
