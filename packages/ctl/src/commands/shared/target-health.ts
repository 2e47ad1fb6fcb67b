/** Asks the target of `move-leader` for its own judgement of its health. */
import { fromText, type ByteString } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import { MemberListRequest, clusterService } from '@kv/proto/cluster';
import type { ClientConfig } from '../../connect/config.js';
import { fetchPage, pageUrl } from '../../connect/fetch-page.js';
import { hexId } from '../../print/rows.js';

const LOOKUP_MS = 1000;

/** Returns a hint if the member reports that it is not healthy. Never rejects. */
export async function unhealthyTargetHint(
  client: Pick<RawClient, 'call'>,
  config: Pick<ClientConfig, 'tls' | 'httpUrls'>,
  target: bigint,
): Promise<ByteString | undefined> {
  try {
    const request = MemberListRequest.create({ linearizable: false });
    const { members } = await client.call(clusterService.memberList, request, {
      timeoutMs: LOOKUP_MS,
    });
    const url = members
      .find(({ ID }) => ID === target)
      ?.clientURLs.find((each) => /^https?:/.test(each));
    if (url === undefined) return undefined;
    const { text } = await fetchPage(pageUrl(fromText(url), '/metrics', config), config, LOOKUP_MS);
    const state = /^kv_server_health_state\{state="([\w-]+)"\} 1$/m.exec(text)?.[1];
    const cause = /^kv_server_health_cause\{cause="([\w-]+)"\} 1$/m.exec(text)?.[1];
    if (state === undefined || cause === undefined) return undefined;
    return `Member ${hexId(target)} is ${state} (${cause}), so it may fail to take over, or give the leadership up again. \`kvctl doctor\` shows which members are healthy.`;
  } catch {
    // The transfer does not need this machine to reach the target.
    return undefined;
  }
}
