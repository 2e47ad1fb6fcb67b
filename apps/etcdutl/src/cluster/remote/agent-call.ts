/** The workstation's side of `machine/protocol.ts`. */
import { systemClock } from '@kv/base';
import { FORMAT, parseFrame, type Frame, type Request, type Results } from '../machine/protocol.js';
import type { Progress } from '../model/action.js';
import { ClusterError, problem } from '../model/problem.js';
import type { Connection, Send } from './ssh.js';

export interface Call<R extends Request> {
  /** The path of kvutl on the machine. */
  readonly kvutl: string;
  readonly request: R;
  /** Returns the member's folder, if the agent asks for it. */
  readonly parcel?: () => AsyncIterable<Uint8Array>;
  readonly onProgress?: (progress: Progress) => void;
  readonly onData?: (line: string) => void;
  readonly limitMs?: number;
}

export interface Response<R extends Request> {
  readonly value: Results[R['type']];
  /** The workstation's clock when the value arrived. */
  readonly wallMs: number;
}

async function sendSealed(
  chunks: AsyncIterable<Uint8Array>,
  recipient: string,
  send: Send,
): Promise<void> {
  const { seal } = await import('../machine/sealed.js');
  for await (const line of seal(chunks, recipient)) if (!(await send(`${line}\n`))) return;
  await send('\n');
}

/** Resolves with undefined if the programs have no agent. Nothing has happened on the machine then. */
export async function callAgent<R extends Request>(
  connection: Connection,
  { kvutl, request, parcel, onProgress, onData, limitMs }: Call<R>,
): Promise<Response<R> | undefined> {
  const seen: { hasAgent: boolean; last?: Frame; wallMs: number } = { hasAgent: false, wallMs: 0 };
  const onFrame = async (frame: Frame, send: Send): Promise<void> => {
    if (frame.type === 'hello') {
      if (frame.format !== FORMAT)
        throw problem(
          'too-new',
          `the programs on ${connection.destination} are of a newer release. Use the kvutl of that release here`,
        );
      seen.hasAgent = true;
      await send(`${JSON.stringify(request)}\n`);
    }
    if (frame.type === 'recipient' && parcel) await sendSealed(parcel(), frame.recipient, send);
    if (frame.type === 'progress') onProgress?.(frame.progress);
    if (frame.type === 'data') onData?.(frame.line);
    if (frame.type === 'result' || frame.type === 'problem')
      [seen.last, seen.wallMs] = [frame, systemClock.wallMs()];
  };
  const { code, errors } = await connection.run({
    script: ['exec "$1" cluster agent'],
    args: [kvutl],
    limitMs,
    onLine(line, send) {
      const frame = parseFrame(line);
      return frame && onFrame(frame, send);
    },
  });
  const { hasAgent, last, wallMs } = seen;
  if (last?.type === 'result') return { value: last.value as Results[R['type']], wallMs };
  if (last?.type === 'problem') throw new ClusterError(last.problem);
  // For a command that it does not know, kvutl prints the usage of the group, or fails if it lacks the group too.
  if (!hasAgent && (code === 0 || errors.includes('unknown command'))) return undefined;
  throw problem(
    'failed',
    `${kvutl} on ${connection.destination} has ended with ${code}. ${errors}`.trim(),
  );
}
