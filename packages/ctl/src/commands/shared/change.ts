/**
 * The shape of most `user` and `role` commands: one request that changes something, and a sentence that confirms it.
 */
import type { ByteString } from '@kv/cli';
import type { CallMetadata } from '@kv/client/raw';
import type { ResponseHeader } from '@kv/proto/kv';
import type { UnaryMethod } from '@kv/proto';
import type { CommandContext } from '../../context.js';
import { ExitCode } from '../../exit.js';
import { headerReport } from '../../print/reports.js';
import { withoutControls } from '../../print/words.js';
import { explicitTimeoutMs, orFail } from './calls.js';

export async function change<
  Request,
  Response extends { readonly header: ResponseHeader | undefined },
>(
  context: CommandContext,
  method: UnaryMethod<Request, Response>,
  request: Request,
  sentence: ByteString,
): Promise<ExitCode> {
  await reportedChange(context, method, request, sentence);
  return ExitCode.success;
}

/** Like {@link change}, for a command that sends metadata or needs the response. */
export async function reportedChange<
  Request,
  Response extends { readonly header: ResponseHeader | undefined },
>(
  context: CommandContext,
  method: UnaryMethod<Request, Response>,
  request: Request,
  sentence: ByteString,
  metadata?: CallMetadata,
): Promise<Response> {
  const { client, config, printer } = await context.open();
  const settings = {
    timeoutMs: explicitTimeoutMs(context.flags, config),
    ...(metadata && { metadata }),
  };
  const answer = await orFail(client.call(method, request, settings));
  printer.report(headerReport(method, answer, withoutControls(sentence)));
  return answer;
}
