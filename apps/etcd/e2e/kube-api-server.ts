/** Runs the Kubernetes API server and kubectl as processes, for tests that store Kubernetes objects in our members. */
import { execFile, spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { vi } from 'vitest';
import type { CertificateFiles, KeyPairFiles } from './certificates.js';
import { DaemonProcess } from './daemon-process.js';

const START_MS_MAX = 120_000;

/** Whether a program is in the PATH. */
export function has(program: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${program}`]).status === 0;
}

export interface Output {
  readonly ok: boolean;
  /** Standard output and standard error together. */
  readonly text: string;
}

/** Runs a program and waits until it exits. */
export function execute(program: string, args: readonly string[]): Promise<Output> {
  return new Promise((resolve) => {
    execFile(program, args, { maxBuffer: 1 << 28 }, (error, stdout, stderr) => {
      resolve({ ok: error === null, text: stdout + stderr });
    });
  });
}

export interface EtcdAccess {
  readonly endpoints: readonly string[];
  /** The TLS files, for members that require client certificates. */
  readonly tls?: { readonly authority: CertificateFiles; readonly client: KeyPairFiles };
}

export class KubeApiServer {
  readonly process: DaemonProcess;
  /** The kubectl arguments for connecting to this API server. */
  readonly access: readonly string[];

  readonly url: string;

  private constructor(process: DaemonProcess, url: string) {
    this.process = process;
    this.url = url;
    this.access = [`--server=${url}`, '--insecure-skip-tls-verify', '--token=secret'];
  }

  /** Starts an API server, which keeps its keys and certificates in `directory`. */
  static async start(directory: string, { endpoints, tls }: EtcdAccess): Promise<KubeApiServer> {
    const [port = 0] = await freePorts(1);
    const keyFile = join(directory, 'accounts-key.pem');
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }));
    const tokenFile = join(directory, 'tokens.csv');
    writeFileSync(tokenFile, 'secret,admin,admin,system:masters\n');
    const secured =
      tls === undefined
        ? []
        : [
            `--etcd-cafile=${tls.authority.authorityFile}`,
            `--etcd-certfile=${tls.client.certFile}`,
            `--etcd-keyfile=${tls.client.keyFile}`,
          ];
    const process = new DaemonProcess({
      program: 'kube-apiserver',
      args: [
        `--etcd-servers=${endpoints.join(',')}`,
        ...secured,
        '--bind-address=127.0.0.1',
        '--advertise-address=127.0.0.1',
        '--endpoint-reconciler-type=none',
        `--secure-port=${port.toString()}`,
        `--cert-dir=${directory}`,
        '--service-account-issuer=https://localhost',
        `--service-account-key-file=${keyFile}`,
        `--service-account-signing-key-file=${keyFile}`,
        '--service-cluster-ip-range=10.0.0.0/24',
        '--disable-admission-plugins=ServiceAccount',
        '--authorization-mode=AlwaysAllow',
        `--token-auth-file=${tokenFile}`,
      ],
    });
    const server = new KubeApiServer(process, `https://127.0.0.1:${port.toString()}`);
    await vi.waitFor(
      async () => {
        const { ok, text } = await server.kubectl('get', 'namespace', 'default');
        if (!ok) throw new Error(`${text}${process.stderr.slice(-2_000)}`);
      },
      { timeout: START_MS_MAX, interval: 500 },
    );
    return server;
  }

  kubectl(...args: readonly string[]): Promise<Output> {
    return execute('kubectl', [...this.access, ...args]);
  }

  async end(): Promise<void> {
    await this.process.end();
  }
}
