/** Handles the requests of a member that asks for a repair. */
import { errorOf } from '@kv/base';
import type { RepairApi } from '../autopilot/founding-and-repair/cluster-io/assemble.js';
import {
  decodePartRequest,
  decodeRepairRequest,
  encodeRepairMessage,
  REPAIR_PATH,
  REPAIR_STORE_PATH,
} from '../autopilot/founding-and-repair/protocol.js';
import { refusal, reply, type PeerQuestion, type PeerReply } from './peer-reply.js';

const MALFORMED: PeerReply = refusal(400, 'error unmarshalling request');

export function isRepairPath(path: string): boolean {
  return path === REPAIR_PATH || path === REPAIR_STORE_PATH;
}

export async function answerRepair(
  api: RepairApi,
  { path, body, isVerified = false }: PeerQuestion,
): Promise<PeerReply> {
  try {
    return path === REPAIR_PATH
      ? await answerRequest(api, body, isVerified)
      : await answerPart(api, body);
  } catch (error) {
    // The store has failed or was closed, so this member is about to stop.
    return refusal(503, errorOf(error).message);
  }
}

async function answerRequest(
  api: RepairApi,
  body: Uint8Array,
  isVerified: boolean,
): Promise<PeerReply> {
  const request = decodeRepairRequest(body);
  if (request === undefined) return MALFORMED;
  return reply('application/json', encodeRepairMessage(await api.answer(request, isVerified)));
}

async function answerPart(api: RepairApi, body: Uint8Array): Promise<PeerReply> {
  const request = decodePartRequest(body);
  if (request === undefined) return MALFORMED;
  const part = await api.part(request);
  return part === undefined
    ? refusal(409, 'this member offers no such copy of its store')
    : reply('application/octet-stream', part);
}
