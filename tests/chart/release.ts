/** A release of the chart, either with its defaults or with TLS and users, and a writer that has access to it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { issuerIn, tlsSecret } from './certificates.js';
import { Cluster } from './cluster.js';
import { dataOf } from './rig/objects.js';
import type { Rig } from './rig/rig.js';
import { Writer, type Access } from './rig/writer.js';

const RELEASE = 'shop';
const NAME = 'shop-etcd';

/** The tags of the two builds. */
export const TAGS = { previous: 'previous', current: 'current' } as const;

/** The members share two cores with the control plane, so they get longer timeouts and less work. */
const FOR_A_BUSY_MACHINE = {
  extraFlags: ['--heartbeat-interval=250', '--election-timeout=2500', '--bcrypt-cost=4'],
  extraEnv: [{ name: 'KV_WARM_UP', value: 'off' }],
};

export interface Setting {
  readonly rig: Rig;
  /** The packed chart. */
  readonly chart: string;
  readonly namespace: string;
  readonly isSecure: boolean;
}

/** Creates the Secrets of a user who brings certificates. They have the names and subjects that the chart asks of cert-manager. */
async function secure({ rig, namespace }: Setting): Promise<{ values: object } & Access> {
  const issue = issuerIn(rig.folder);
  const pods = `*.${NAME}-headless.${namespace}.svc.cluster.local`;
  const servername = `${NAME}.${namespace}.svc.cluster.local`;
  await rig.apply(
    namespace,
    tlsSecret('client', issue('/O=etcd', [pods, servername])),
    tlsSecret('peer', issue('/CN=member', [pods])),
  );
  const values = {
    auth: { enabled: true },
    tls: {
      client: { enabled: true, secretName: 'client' },
      peer: { enabled: true, secretName: 'peer', allowedCommonName: 'member' },
    },
  };
  return { values, tls: { ...issue('/O=shop', ['writer']), servername } };
}

export class Release extends Cluster {
  readonly #chart: string;
  #values: object;

  private constructor({ rig, chart, namespace }: Setting, values: object, writer: Writer) {
    super(rig, namespace, NAME, writer);
    this.#chart = chart;
    this.#values = values;
  }

  /** Does not wait for the pods, so that the writer sees their first moments. */
  static async install(setting: Setting, more: object): Promise<Release> {
    const { rig, chart, namespace, isSecure } = setting;
    await rig.createNamespace(namespace, 'restricted');
    const security = isSecure ? await secure(setting) : undefined;
    const values = {
      image: { tag: TAGS.current },
      ...FOR_A_BUSY_MACHINE,
      ...security?.values,
      ...more,
    };
    const flags = [`--namespace=${namespace}`, `--values=${rig.fileOf(values)}`];
    await rig.helm('install', RELEASE, chart, ...flags);
    const root = { name: `${NAME}-root`, optional: !isSecure };
    const password = (await dataOf(rig.api, namespace, 'secrets', root)).get('password');
    const access = { tls: security?.tls, password: password?.toString() };
    return new Release(setting, values, new Writer(rig, namespace, access));
  }

  /** Runs `helm install` or `helm upgrade` with these top-level values changed. They stay changed if it succeeds. */
  async deploy(verb: 'install' | 'upgrade', changes: object = {}): Promise<void> {
    const values = { ...this.#values, ...changes };
    await this.helm(verb, this.#chart, `--values=${this.rig.fileOf(values)}`, '--timeout=10m');
    this.#values = values;
  }

  /** Writes the objects of one template to a file, with these top-level values changed, and returns its path. */
  async render(changes: object, template: string): Promise<string> {
    const values = `--values=${this.rig.fileOf({ ...this.#values, ...changes })}`;
    const text = await this.helm('template', this.#chart, values, `-s=templates/${template}`);
    const file = join(this.rig.folder, `${this.namespace}.${template}`);
    writeFileSync(file, text);
    return file;
  }

  /** Returns the values that name the Secret which the install has generated, if the release has one. */
  withNamedSecret(): object {
    return 'auth' in this.#values
      ? { auth: { enabled: true, existingSecret: `${NAME}-root` } }
      : {};
  }

  async uninstall(): Promise<void> {
    await this.helm('uninstall');
    await this.untilNoPods();
  }

  helm(verb: string, ...args: readonly string[]): Promise<string> {
    return this.rig.helm(verb, RELEASE, `--namespace=${this.namespace}`, ...args);
  }
}
