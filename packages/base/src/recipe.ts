/**
 * The production recipe: the settings that every member of a production cluster should have. `kvutl cluster init` writes them,
 * `kvctl doctor` looks for them, and the benchmark runs with them. A later release may change them.
 */

/** The common name in the certificate of every member. No user may have this name. */
export const MEMBER_COMMON_NAME = 'etcd-member';

/**
 * Grows when the recipe gains a setting that changes who may do what. A cluster's folder records the edition with which it was made, so
 * that a newer `kvutl` does not give it that setting unasked.
 */
export const RECIPE_EDITION: number = 2;

/** What a group of settings gives a cluster, in the words of the manual and of `kvctl doctor`. */
export type RecipePart =
  | 'mutual TLS for clients'
  | 'mutual TLS between members'
  | 'authentication'
  | 'strict founding'
  | 'autopilot'
  | 'stepping aside'
  | 'compaction'
  | 'compression'
  | 'revision times'
  | 'idempotency keys'
  | 'encrypted backup';

/** The values that differ between clusters. Paths are those that the member opens. */
export interface RecipeInputs {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  /** Without it, root has no password, and logs in with its certificate. */
  readonly rootPasswordFile?: string | undefined;
  /** The default is {@link MEMBER_COMMON_NAME}. */
  readonly memberCommonName?: string | undefined;
  /** Leaves out the settings of later editions. The default is {@link RECIPE_EDITION}. */
  readonly edition?: number | undefined;
  /** `target` is a folder or an `s3://` URL, and `recipient` is a public key of age. */
  readonly backup?: { readonly target: string; readonly recipient: string } | undefined;
}

export interface RecipeSetting {
  readonly part: RecipePart;
  /** The name of the daemon's flag, without dashes in front. */
  readonly flag: string;
  readonly value: string;
  /** One sentence of plain text, for a comment above the setting. */
  readonly reason: string;
  /** Whether etcd has the same flag. */
  readonly isInEtcd: boolean;
}

type Row = readonly [flag: string, value: string, reason: string];

const partOf = (part: RecipePart, scope: 'etcd too' | 'ours', ...rows: Row[]): RecipeSetting[] =>
  rows.map(([flag, value, reason]) => ({ part, flag, value, reason, isInEtcd: scope !== 'ours' }));

/** The settings that need no file, and so have the same value in every cluster. */
export const FIXED_SETTINGS: readonly RecipeSetting[] = [
  ...partOf('strict founding', 'ours', [
    'strict-founding',
    'true',
    'A member that has lost its data never founds an empty cluster while another member or the backup has the data.',
  ]),
  ...partOf('autopilot', 'ours', [
    'autopilot',
    'true',
    'The cluster repairs a member whose data is lost or damaged, and makes room earlier.',
  ]),
  ...partOf('stepping aside', 'ours', [
    'step-aside',
    'true',
    'A member with a slow disk or a broken link sends its clients to the others, so give every client all endpoints.',
  ]),
  ...partOf('compaction', 'etcd too', [
    'auto-compaction-retention',
    '1h',
    'The store keeps an hour of history for watchers and for kvctl undo, and discards the rest.',
  ]),
  ...partOf('compression', 'ours', [
    'compression',
    'true',
    'Values take less space on disk, so the quota holds more of them.',
  ]),
  ...partOf('revision times', 'ours', [
    'revision-times',
    '10s',
    'Commands accept a time for a revision, as in kvctl undo --to 10m-ago.',
  ]),
  ...partOf('idempotency keys', 'ours', [
    'idempotency-keys',
    '5m',
    'A client that sends an idempotency key can retry a write for five minutes without applying it twice.',
  ]),
];

/** Returns the whole recipe. A member also needs its name, its URLs, the list of members and the cluster's token. */
export function recipeSettings(inputs: RecipeInputs): RecipeSetting[] {
  const { certFile, keyFile, caFile, backup, edition = RECIPE_EDITION } = inputs;
  return [
    ...partOf(
      'mutual TLS for clients',
      'etcd too',
      ['cert-file', certFile, 'The member presents this certificate to clients.'],
      ['key-file', keyFile, 'This is the private key of the certificate for clients.'],
      ['trusted-ca-file', caFile, 'Only a client with a certificate from this CA can connect.'],
      ['client-cert-auth', 'true', 'The common name in the certificate of a client is its user.'],
    ),
    ...(edition < 2
      ? []
      : partOf('mutual TLS for clients', 'ours', [
          'gateway-cert-auth',
          'true',
          'The certificate names the user on the JSON gateway too, so one folder works for Patroni, etcd3gw and curl.',
        ])),
    ...partOf(
      'mutual TLS between members',
      'etcd too',
      ['peer-cert-file', certFile, 'The member presents this certificate to the other members.'],
      ['peer-key-file', keyFile, 'This is the private key of the certificate for members.'],
      ['peer-trusted-ca-file', caFile, 'The members verify each other with this CA.'],
      ['peer-client-cert-auth', 'true', 'Every connection to the peer port needs a certificate.'],
      [
        'peer-cert-allowed-cn',
        inputs.memberCommonName ?? MEMBER_COMMON_NAME,
        'The certificate of an application is refused on the peer port, where roles do not protect the data.',
      ],
    ),
    ...partOf(
      'authentication',
      'ours',
      inputs.rootPasswordFile === undefined
        ? [
            'initial-root-without-password',
            'true',
            'The cluster begins with authentication on, and with the user root, who logs in with a certificate.',
          ]
        : [
            'initial-root-password-file',
            inputs.rootPasswordFile,
            'The cluster begins with the user root and with authentication on, and needs this file only for its founding.',
          ],
    ),
    ...FIXED_SETTINGS,
    ...(backup === undefined
      ? []
      : partOf(
          'encrypted backup',
          'ours',
          [
            'backup-dir',
            backup.target,
            'The leader writes a continuous backup here, so every member must reach the same place.',
          ],
          [
            'backup-recipient',
            backup.recipient,
            'The backup is encrypted for this public key, and only its secret key can restore it.',
          ],
        )),
  ];
}

/** Returns the setting as an argument of the daemon, such as `--revision-times=10s` or `--autopilot`. */
export const argumentOf = ({ flag, value }: RecipeSetting): string =>
  value === 'true' ? `--${flag}` : `--${flag}=${value}`;

/** Returns the name of the setting's environment variable, such as `ETCD_REVISION_TIMES`. */
export const variableOf = ({ flag }: Pick<RecipeSetting, 'flag'>): string =>
  `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;

/**
 * The tools warn of a leader that has led for this long although another voter has a higher priority. That leaves room for the first three
 * probations of a preferred member, which last one, two and four minutes.
 */
export const OUTRANKED_MS_MAX: number = 10 * 60_000;

/** For so long after a restore or a recovery, `kvutl cluster status` and `kvctl doctor` ask the machines that it has left behind for lost writes. */
export const OLD_MACHINES_MS: number = 30 * 86_400_000;
