/**
 * Regenerates the golden files if UPDATE_TESTDATA=1 and the real etcdctl is available (REF, or ref/ in the home
 * folder). It runs etcdctl in every format against a server with fixed responses. Otherwise it is skipped.
 */
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { etcdPath, need, needs } from '@kv/harness';
import { test } from 'vitest';
import { goldenAnswers, GOLDEN_ENDPOINT, type GoldenAnswer } from './answers.js';
import { FORMATS, optionsOf, writeGolden } from './golden-file.js';

const etcdctl = etcdPath('etcdctl');
const needsRecording = needs(need.variable('UPDATE_TESTDATA'), need.etcd());

/** The parts of grpc-js that this test uses. */
interface GrpcServer {
  addService(definition: object, handlers: object): void;
  bindAsync(
    address: string,
    credentials: unknown,
    done: (error: Error | null, port: number) => void,
  ): void;
  forceShutdown(): void;
}
interface Grpc {
  readonly Server: new () => GrpcServer;
  readonly ServerCredentials: { createInsecure(): unknown };
}
interface StreamCall {
  once(event: 'data', listener: () => void): void;
  write(message: Buffer): void;
}

// A dependency of the client, not of this package; only this maker of files needs it.
const require = createRequire(new URL('../../client/package.json', import.meta.url));

test('golden files are made', { ...needsRecording, timeout: 120_000 }, async () => {
  for (const golden of goldenAnswers) {
    const { server, endpoint } = await serve(golden);
    const outputs = new Map<string, string>();
    for (const format of FORMATS) {
      for (const hex of [false, true]) {
        const options = optionsOf(format, hex);
        outputs.set(options, await printed(golden, endpoint, options.split(' ')));
      }
    }
    writeGolden(golden.name, outputs);
    server.forceShutdown();
  }
});

async function serve({
  method,
  messages,
}: GoldenAnswer): Promise<{ readonly server: GrpcServer; readonly endpoint: string }> {
  const grpc = require('@grpc/grpc-js') as Grpc;
  const server = new grpc.Server();
  const bytes = messages.map((message) => Buffer.from(method.response.encode(message)));
  const identity = (data: Buffer): Buffer => data;
  const definition = {
    path: method.path,
    requestStream: method.kind === 'bidi',
    responseStream: method.kind === 'bidi',
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity,
  };
  const unary = (_call: unknown, done: (error: null, answer: Buffer | undefined) => void): void => {
    done(null, bytes[0]);
  };
  const stream = (call: StreamCall): void => {
    call.once('data', () => {
      for (const message of bytes) call.write(message);
    });
  };
  server.addService({ call: definition }, { call: method.kind === 'bidi' ? stream : unary });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) resolve(bound);
      else reject(error);
    });
  });
  return { server, endpoint: `127.0.0.1:${port}` };
}

/** Standard output, and the error of a format that is not supported as the test writes it. The files name one endpoint, whatever the port was. */
function printed(
  { args }: GoldenAnswer,
  endpoint: string,
  options: readonly string[],
): Promise<string> {
  const child = spawn(etcdctl, ['--endpoints', endpoint, ...options, ...args], {
    stdio: ['pipe', 'pipe', 'pipe'],
    timeout: 60_000,
  });
  child.stdin.end('\n\n\n');
  let out = '';
  let errors = '';
  child.stdout.on('data', (chunk: Buffer) => {
    out += chunk.toString('latin1');
  });
  child.stderr.on('data', (chunk: Buffer) => {
    errors += chunk.toString('latin1');
  });
  return new Promise((resolve) => {
    child.on('close', (code) => {
      const text = out.replaceAll(endpoint, GOLDEN_ENDPOINT);
      resolve(code === 4 ? `${text}! ${errors.trim().replace(/^Error: /, '')}` : text);
    });
  });
}
