/** `downgrade`: validates, enables or cancels a downgrade of the cluster. */
import { fromText, toText, type ByteString } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import { featuresService } from '@kv/proto/features';
import {
  DowngradeRequest,
  DowngradeRequest_DowngradeAction,
  maintenanceService,
} from '@kv/proto/maintenance';
import type { Session } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import { unlessEmpty } from '../print/json-value.js';
import { sentenceReport } from '../print/reports.js';
import { ask } from './shared/calls.js';

const GRPC_UNIMPLEMENTED = 12;
const STORE_WARNING: string =
  'Warning: etcd cannot open the store of this member, whatever its storage version says, so do not start etcd on its data directory. ' +
  'The way back to etcd is "kvutl export": see "Go back to etcd" in the manual.\n';

/** `downgrade validate`: whether the cluster can go back to an older version. */
export async function validate(context: CommandContext): Promise<ExitCode> {
  const action = DowngradeRequest_DowngradeAction.VALIDATE;
  return downgrade(context, 'validate', action, targetVersion(context.args));
}

/** `downgrade enable`: prepares the cluster for an older version. */
export async function enable(context: CommandContext): Promise<ExitCode> {
  const action = DowngradeRequest_DowngradeAction.ENABLE;
  return downgrade(context, 'enable', action, targetVersion(context.args));
}

/** `downgrade cancel`: the cluster stays at its version. */
export async function cancel(context: CommandContext): Promise<ExitCode> {
  const action = DowngradeRequest_DowngradeAction.CANCEL;
  return downgrade(context, 'cancel', action, '');
}

/** The version to go to. Throws `ExitError`. */
function targetVersion(args: readonly ByteString[]): ByteString {
  const [version] = args;
  if (version === undefined) throw badArgs('TARGET_VERSION not provided');
  if (args.length > 1) throw badArgs('too many arguments');
  if (version === '') throw badArgs('target version not provided');
  return version;
}

export async function downgrade(
  context: CommandContext,
  verb: 'validate' | 'enable' | 'cancel',
  action: DowngradeRequest_DowngradeAction,
  target: ByteString,
): Promise<ExitCode> {
  const session = await context.open();
  const method = maintenanceService.downgrade;
  const request = DowngradeRequest.create({ action, version: toText(target) });
  const answer = await ask(session, method, request);
  const version = fromText(answer.version);
  const sentence = `Downgrade ${verb} success, cluster version ${version}`;
  session.printer.report(sentenceReport(method, answer, sentence, unlessEmpty('version', version)));
  if (verb !== 'cancel' && (await isOurs(session))) context.io.stderr(STORE_WARNING);
  return ExitCode.success;
}

/** Our members report the version of etcd whose API they have, but etcd lacks this method. */
function isOurs({ client, config }: Session): Promise<boolean> {
  return client.call(featuresService.list, {}, { timeoutMs: config.commandTimeoutMs }).then(
    () => true,
    (error: unknown) => !(error instanceof KvError && error.grpcCode === GRPC_UNIMPLEMENTED),
  );
}
