/**
 * Starts moto, an S3 mock server from PyPI, on this machine if it is installed. The tests never contact any other S3
 * server.
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { freePort, need, type SkipReason } from '@kv/harness';
import { vi } from 'vitest';

const program = process.env['MOTO_SERVER'] ?? 'moto_server';

export const needMoto = (): SkipReason =>
  need.available('moto', spawnSync(program, ['--help']).status === 0);

/**
 * Environment variables to set before an S3 client is created. Without them the client would look for real credentials.
 */
export const AWS_VARIABLES = {
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  AWS_REGION: 'us-east-1',
  AWS_EC2_METADATA_DISABLED: 'true',
  // The tests must not read the AWS configuration of the user who runs them.
  AWS_CONFIG_FILE: '/dev/null',
  AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
} as const;

export class Moto {
  readonly endpoint: string;
  readonly #process: ChildProcess;

  private constructor(endpoint: string, process: ChildProcess) {
    this.endpoint = endpoint;
    this.#process = process;
  }

  /** Starts the server, and creates a bucket with this name. */
  static async start(bucket: string): Promise<Moto> {
    Object.assign(process.env, AWS_VARIABLES);
    const port = await freePort();
    const server = spawn(program, ['-H', '127.0.0.1', '-p', String(port)], { stdio: 'ignore' });
    const moto = new Moto(`http://127.0.0.1:${port}`, server);
    await vi.waitFor(() => fetch(moto.endpoint), { timeout: 60_000 });
    const client = new S3Client({ endpoint: moto.endpoint, forcePathStyle: true });
    await client.send(new CreateBucketCommand({ Bucket: bucket }));
    client.destroy();
    return moto;
  }

  stop(): void {
    this.#process.kill();
  }
}
