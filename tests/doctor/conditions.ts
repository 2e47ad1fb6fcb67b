/** The settings, faults and load that put members into the conditions which `kvctl doctor` examines. */
import { RawClient, wireTransport } from '@kv/client/raw';
import type { Member, MemberOptions } from '@kv/harness';
import { kvService, PutRequest } from '@kv/proto/kv';

/** The longest interval that the default election timeout allows, so that a busy test machine does not count as a slow disk. */
export const HEARTBEAT = '--heartbeat-interval=200';

/** Preloads `faults.mjs`, which reads these variables. It stays in force when a remedy replaces `NODE_OPTIONS`. */
export function withFaults(env: NodeJS.ProcessEnv): MemberOptions {
  return {
    env,
    nodeArgs: ['--expose-gc', `--import=${new URL('faults.mjs', import.meta.url).href}`],
  };
}

/** Uses our own transport, which takes a fraction of the CPU time of grpc-js. */
export async function write(
  { clientUrl }: Member,
  count: number,
  value: string,
  writers = 1,
): Promise<void> {
  await using client = await RawClient.open({
    endpoints: [clientUrl],
    transport: wireTransport,
    timeoutMs: 60_000,
    exactlyOnce: false,
  });
  const request = PutRequest.create({ key: Buffer.from('key'), value: Buffer.from(value) });
  let left = count;
  const writer = async (): Promise<void> => {
    while (left-- > 0) await client.call(kvService.put, request);
  };
  await Promise.all(Array.from({ length: writers }, writer));
}
