/** `feature`: lists, disables and enables the features that etcd or older releases lack. */
import { fromText, toText, type ByteString } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import {
  FeatureStatus_State as State,
  featuresService,
  type FeatureListResponse,
  type FeatureStatus,
  type FeatureSwitchResponse,
} from '@kv/proto/features';
import { errorText } from '../connect/error-text.js';
import type { Session } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError } from '../exit.js';
import { header, object } from '../print/json-shapes.js';
import { always } from '../print/json-value.js';
import { sentenceReport } from '../print/reports.js';
import { noArguments, oneArgument } from './shared/calls.js';

const POLL_MS = 200;
/** The members normally need about a second. That wait is not worth a message. */
const QUIET_MS = 3000;
const GRPC_UNIMPLEMENTED = 12;
/** InvalidArgument and FailedPrecondition, with which the service explains a refusal in a full sentence. */
const GRPC_REFUSALS: readonly (number | undefined)[] = [3, 9];

const STATE_NAMES: ReadonlyMap<number, string> = new Map([
  [State.UNUSED, 'unused'],
  [State.ENABLED, 'enabled'],
  [State.DISABLING, 'disabling'],
  [State.DISABLED, 'disabled'],
]);

/** `feature list`: the state of each feature, and what a change still waits for. */
export async function list(context: CommandContext): Promise<ExitCode> {
  noArguments(context.args, 'feature list command accepts no arguments');
  const session = await context.open();
  const response = await explained(listFeatures(session));
  const waitsFor = response.waitsFor.map(fromText);
  const rows = response.features.map((feature) => [
    fromText(feature.name),
    stateOf(feature),
    String(feature.inEtcd),
  ]);
  session.printer.report({
    header: response.header,
    rows: { header: ['name', 'state', 'in etcd'], rows },
    text: rows.map((row) => `${row.join(', ')}\n`).join(''),
    json: () =>
      object(
        header(response.header),
        always(
          'features',
          response.features.map((feature) =>
            object(
              always('name', fromText(feature.name)),
              always('state', stateOf(feature)),
              always('inEtcd', feature.inEtcd),
            ),
          ),
        ),
        always('waitsFor', waitsFor),
      ),
    bytes: () => featuresService.list.response.encode(response),
  });
  for (const reason of waitsFor) context.io.stderr(`Waiting: ${reason}\n`);
  return ExitCode.success;
}

/** `feature disable`: succeeds only once no log holds entries of the feature. */
export async function disable(context: CommandContext): Promise<ExitCode> {
  const name = oneArgument(context.args, 'feature disable command needs the name of one feature');
  const session = await context.open();
  const response = await switchFeature(session, 'disable', name);
  await waitUntilDisabled(context, session, name);
  const sentence = `Feature ${name} is disabled, and no log holds its entries`;
  session.printer.report(sentenceReport(featuresService.disable, response, sentence));
  return ExitCode.success;
}

/** `feature enable`: reverses a `feature disable`. */
export async function enable(context: CommandContext): Promise<ExitCode> {
  const name = oneArgument(context.args, 'feature enable command needs the name of one feature');
  const session = await context.open();
  const response = await switchFeature(session, 'enable', name);
  const when =
    name === 'quotas'
      ? 'with the next `kvctl quota set`'
      : 'when the leader runs with its flag and every member supports it';
  const sentence = `Feature ${name} is allowed; it turns on ${when}`;
  session.printer.report(sentenceReport(featuresService.enable, response, sentence));
  return ExitCode.success;
}

function switchFeature(
  { client, config }: Session,
  method: 'disable' | 'enable',
  name: ByteString,
): Promise<FeatureSwitchResponse> {
  const settings = { timeoutMs: config.commandTimeoutMs };
  return explained(client.call(featuresService[method], { name: toText(name) }, settings));
}

function listFeatures({ client, config }: Session): Promise<FeatureListResponse> {
  return client.call(featuresService.list, {}, { timeoutMs: config.commandTimeoutMs });
}

async function waitUntilDisabled(
  { flags, io }: CommandContext,
  session: Session,
  name: ByteString,
): Promise<void> {
  const waitMs = Number(flags.duration('wait') / 1_000_000n);
  const startedMs = performance.now();
  const printed = new Set<ByteString>();
  for (;;) {
    const reasons = await findReasonsToWait(session, name);
    if (reasons === undefined) return;
    const elapsedMs = performance.now() - startedMs;
    if (elapsedMs >= waitMs) {
      throw new ExitError(
        ExitCode.error,
        `${name} is turned off, but that is not complete: ${reasons.join('; ')}. The members continue in the background; ` +
          'run this command again, or `kvctl feature list`, to follow them',
      );
    }
    for (const reason of elapsedMs < QUIET_MS ? [] : reasons) {
      if (!printed.has(reason)) io.stderr(`Waiting: ${reason}\n`);
      printed.add(reason);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** Returns undefined once the feature is disabled. A failed request, as during an election, is only a reason to wait. */
async function findReasonsToWait(
  session: Session,
  name: ByteString,
): Promise<readonly ByteString[] | undefined> {
  let response: FeatureListResponse;
  try {
    response = await listFeatures(session);
  } catch (error) {
    return [`the state cannot be read (${errorText(error)})`];
  }
  const state = response.features.find((feature) => feature.name === toText(name))?.state;
  if (state === State.DISABLED) return undefined;
  if (state === State.DISABLING) return response.waitsFor.map(fromText);
  throw new ExitError(ExitCode.error, `${name} was enabled again by another client`);
}

function stateOf({ state }: FeatureStatus): ByteString {
  return STATE_NAMES.get(state) ?? String(state);
}

async function explained<T>(request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof ExitError) throw error;
    throw new ExitError(ExitCode.error, explanationOf(error), { cause: error });
  }
}

function explanationOf(error: unknown): ByteString {
  if (!(error instanceof KvError)) return errorText(error);
  if (error.grpcCode === GRPC_UNIMPLEMENTED) {
    return 'this endpoint has no feature commands: it is etcd or a gRPC proxy. Give --endpoints a member that runs this store';
  }
  return GRPC_REFUSALS.includes(error.grpcCode) ? fromText(error.details) : errorText(error);
}
