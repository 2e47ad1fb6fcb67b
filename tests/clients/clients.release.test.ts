/**
 * Goal: third-party clients work with our daemon, with and without TLS, with 10 MB messages and 1,000 streams on one
 * connection. Method: build each program in this folder (etcd's Go client on grpc-go, python-etcd3 on grpcio, jetcd,
 * grpc-java, tonic) and run it against its own daemon. A client that this machine cannot build is skipped.
 * `node-clients.slow.test.ts` covers grpc-js and node:http2.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Member, run } from '@kv/harness';
import { describe, expect, test } from 'vitest';
import { serveLargeMessages } from './large-message-daemon.js';

const clients = fileURLToPath(new URL('.', import.meta.url));
const PREPARE_MS_MAX = 300_000;
const RUN_MS_MAX = 100_000;

interface Command {
  readonly program: string;
  readonly args: readonly string[];
}

interface ForeignClient {
  readonly language: string;
  /** The client's folder below `clients`. The default is the name of the language. */
  readonly folder?: string;
  /** The build commands, which run in order in the client's folder. If one fails, the test is skipped. */
  readonly prepare: readonly Command[];
  /** Returns the command that runs the client. `args` are the plain address, the TLS address and the CA file. */
  readonly run: (args: readonly string[]) => Command;
}

const python = join('.venv', 'bin', 'python');
const maven = (mainClass: string, args: readonly string[]): Command => ({
  program: 'mvn',
  args: ['-q', '-B', 'exec:java', `-Dexec.mainClass=${mainClass}`, `-Dexec.args=${args.join(' ')}`],
});
const list: readonly ForeignClient[] = [
  {
    language: 'go',
    prepare: [{ program: 'go', args: ['build', '-o', join('.build', 'client'), '.'] }],
    run: (args) => ({ program: join('.build', 'client'), args }),
  },
  {
    language: 'python',
    prepare: [
      { program: 'python3', args: ['-m', 'venv', '.venv'] },
      { program: python, args: ['-m', 'pip', 'install', '--quiet', '-r', 'requirements.txt'] },
    ],
    run: (args) => ({ program: python, args: ['client.py', ...args] }),
  },
  {
    language: 'java',
    prepare: [{ program: 'mvn', args: ['-q', '-B', 'compile'] }],
    run: (args) => maven('Client', args),
  },
  {
    language: 'grpc-java',
    folder: 'java',
    prepare: [{ program: 'mvn', args: ['-q', '-B', 'compile'] }],
    run: (args) => maven('GrpcClient', args),
  },
  {
    language: 'rust',
    prepare: [{ program: 'cargo', args: ['build', '--quiet', '--locked'] }],
    run: (args) => ({ program: join('target', 'debug', 'client'), args }),
  },
];

interface Result {
  readonly ok: boolean;
  readonly output: string;
}

async function execute(
  folder: string,
  { program, args }: Command,
  timeoutMs: number,
): Promise<Result> {
  const inFolder = join(folder, program);
  const { code, stdout, stderr } = await run(existsSync(inFolder) ? inFolder : program, args, {
    cwd: folder,
    timeoutMs,
    // Use protobuf's pure Python runtime, because the generated stubs of python-etcd3 are too old for its C++ runtime.
    env: { PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION: 'python' },
  });
  return { ok: code === 0, output: stdout + stderr };
}

describe('clients in other languages', () => {
  for (const client of list) {
    test.for([client])(
      'calls, 10 MB and 1,000 streams without TLS and with in $language',
      { timeout: PREPARE_MS_MAX + RUN_MS_MAX },
      async ({ language, folder = language, prepare }, { skip }) => {
        const path = join(clients, folder);
        for (const command of prepare) {
          const { ok, output } = await execute(path, command, PREPARE_MS_MAX);
          if (!ok) {
            const why = output.trim().split('\n').at(-1) ?? '';
            skip(`${command.program} failed: ${why}`);
          }
        }
        await using member = await Member.create();
        const { plain, secure, authorityFile } = await serveLargeMessages(member);
        const { ok, output } = await execute(
          path,
          client.run([plain, secure, authorityFile]),
          RUN_MS_MAX,
        );
        expect(output).toContain(`${language}: ok`);
        expect(ok).toBe(true);
      },
    );
  }
});
