/** `endpoint`: the health, status and hash of each endpoint. */
import { fromText, toBytes, type ByteString } from '@kv/cli';
import { KvError, type RawClient } from '@kv/client/raw';
import { MemberListRequest, clusterService } from '@kv/proto/cluster';
import { RangeRequest, kvService } from '@kv/proto/kv';
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType,
  HashKVRequest,
  maintenanceService,
} from '@kv/proto/maintenance';
import { givenEndpoints } from '../connect/config.js';
import { errorText } from '../connect/error-text.js';
import type { Configuration } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError } from '../exit.js';
import type { EndpointHashKV, EndpointHealth, EndpointStatus } from '../print/printer.js';
import { ask, Stopwatch } from './shared/calls.js';

/** `endpoint health`: whether each endpoint can read linearizably and has no alarm. All are asked at once. */
export async function health(context: CommandContext): Promise<ExitCode> {
  const configuration = await context.configure();
  const endpoints = await endpointsOf(context, configuration);
  const checks: HealthCheck[] = [];
  // In the order in which they finish.
  await Promise.all(
    endpoints.map(async (endpoint) => {
      checks.push(await healthOf(endpoint, configuration));
    }),
  );
  configuration.printer.endpointHealth(
    checks.map(({ endpoint, took, error }) => ({ endpoint, health: error === '', took, error })),
  );
  warnOfSeveralClusters(context, checks);
  if (checks.some(({ error }) => error !== '')) {
    const cause = checks.find((check) => check.cause !== undefined)?.cause;
    throw new ExitError(ExitCode.error, 'unhealthy cluster', { cause });
  }
  return ExitCode.success;
}

interface Finding {
  /** Empty if nothing is wrong. */
  readonly error: ByteString;
  /** The failure behind `error`, from which the hint is derived. */
  readonly cause?: unknown;
  readonly clusterId?: bigint | undefined;
}

type HealthCheck = Finding & Pick<EndpointHealth, 'endpoint' | 'took'>;

/**
 * A member that was started on another cluster's data is healthy by itself, but clients that use it write to another store. This is only a
 * warning, because a script may check several clusters at once, and relies on etcdctl's output and exit code.
 */
function warnOfSeveralClusters(
  { io }: CommandContext,
  responses: readonly Pick<HealthCheck, 'endpoint' | 'clusterId'>[],
): void {
  const clusters = new Map<bigint, ByteString[]>();
  for (const { endpoint, clusterId } of responses) {
    if (clusterId === undefined) continue;
    clusters.set(clusterId, [...(clusters.get(clusterId) ?? []), endpoint]);
  }
  if (clusters.size < 2) return;
  const list = [...clusters].map(
    ([id, endpoints]) => `${id.toString(16)} (${endpoints.join(', ')})`,
  );
  io.stderr(
    `Warning: the endpoints belong to different clusters: ${list.join(', ')}. If they should form one cluster, check --endpoints and ` +
      'the --data-dir of each member.\n',
  );
}

async function healthOf(
  endpoint: ByteString,
  { config, connect }: Configuration,
): Promise<HealthCheck> {
  let client: RawClient;
  try {
    client = await connect([endpoint]);
  } catch (error) {
    if (!(error instanceof ExitError) || error.code === ExitCode.badArgs) throw error;
    return { endpoint, took: '', error: error.message, cause: error };
  }
  const stopwatch = new Stopwatch();
  const settings = { timeoutMs: config.commandTimeoutMs };
  const failure = await readFailure(client, settings);
  const took = stopwatch.elapsed();
  return { endpoint, took, ...(failure ?? (await checkAlarms(client, settings))) };
}

async function readFailure(
  client: RawClient,
  settings: { readonly timeoutMs: number },
): Promise<Finding | undefined> {
  try {
    await client.call(kvService.range, RangeRequest.create({ key: toBytes('health') }), settings);
    return undefined;
  } catch (error) {
    // A member checks the permission only after it has confirmed the quorum, so this counts as healthy.
    if (error instanceof KvError && error.code === 'permissionDenied') return undefined;
    return { error: errorText(error), cause: error };
  }
}

async function checkAlarms(
  client: RawClient,
  settings: { readonly timeoutMs: number },
): Promise<Finding> {
  try {
    const request = AlarmRequest.create({
      action: AlarmRequest_AlarmAction.GET,
      alarm: AlarmType.NONE,
    });
    const { alarms, header } = await client.call(maintenanceService.alarm, request, settings);
    const names = alarms.map(({ alarm }) => `${healthAlarm(alarm)} `).join('');
    return { error: names === '' ? '' : `Active Alarm(s): ${names}`, clusterId: header?.clusterId };
  } catch (cause) {
    return { error: 'Unable to fetch the alarm list', cause };
  }
}

function healthAlarm(alarm: number): string {
  if (alarm === AlarmType.NOSPACE) return 'NOSPACE';
  return alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'UNKNOWN';
}

/** `endpoint status`: the status of each endpoint. One that fails does not hide the others. */
export async function status(context: CommandContext): Promise<ExitCode> {
  const configuration = await context.configure();
  const settings = { timeoutMs: configuration.config.commandTimeoutMs };
  const results: EndpointStatus[] = [];
  let failures = 0;
  for (const endpoint of await endpointsOf(context, configuration)) {
    const client = await configuration.connect([endpoint]);
    try {
      results.push({
        endpoint,
        status: await client.call(maintenanceService.status, {}, settings),
      });
    } catch (error) {
      failures += 1;
      context.io.stderr(`Failed to get the status of endpoint ${endpoint} (${errorText(error)})\n`);
    } finally {
      await client.close();
    }
  }
  configuration.printer.endpointStatus(results);
  warnOfSeveralClusters(
    context,
    results.map((each) => ({ endpoint: each.endpoint, clusterId: each.status.header?.clusterId })),
  );
  return failures === 0 ? ExitCode.success : ExitCode.error;
}

/** `endpoint hashkv`: a hash of the keys' history at each endpoint, to compare members. */
export async function hashkv(context: CommandContext): Promise<ExitCode> {
  const configuration = await context.configure();
  const settings = { timeoutMs: configuration.config.commandTimeoutMs };
  const request = HashKVRequest.create({ revision: context.flags.int('rev') });
  const results: EndpointHashKV[] = [];
  let lastFailure: ByteString | undefined;
  for (const endpoint of await endpointsOf(context, configuration)) {
    const client = await configuration.connect([endpoint]);
    try {
      results.push({
        endpoint,
        hashKV: await client.call(maintenanceService.hashKV, request, settings),
      });
    } catch (error) {
      lastFailure = errorText(error);
      context.io.stderr(`Failed to get the hash of endpoint ${endpoint} (${lastFailure})\n`);
    } finally {
      await client.close();
    }
  }
  configuration.printer.endpointHashKV(results);
  if (lastFailure !== undefined) throw new ExitError(ExitCode.error, lastFailure);
  return ExitCode.success;
}

/**
 * Returns the endpoints that a command queries one by one: those of `--endpoints`, or with `--cluster` all that the
 * members advertise.
 */
export async function endpointsOf(
  context: CommandContext,
  { config, connect }: Configuration,
): Promise<readonly ByteString[]> {
  if (!context.flags.bool('cluster')) return givenEndpoints(context.flags);
  const client = await connect(config.endpoints);
  const request = MemberListRequest.create({ linearizable: true });
  const answer = await ask(
    { client, config },
    clusterService.memberList,
    request,
    (reason) => `failed to fetch endpoints from etcd cluster member list: ${reason}`,
  );
  return answer.members.flatMap(({ clientURLs }) => clientURLs.map(fromText));
}
