/** TLS options whose files do not fit together. Nobody is reached with them. */
import type { Invocation } from '../runner.js';
import { args } from './words.js';

function withFiles(options: Readonly<Record<string, string>>, endpoint: string): Invocation {
  const flags = Object.entries(options).map(([name, file]) => `--${name}={dir}/${file}`);
  return args([`--endpoints=${endpoint}`, 'get', 'foo', '--command-timeout=300ms', ...flags], {
    bare: true,
  });
}

const NOBODY = 'https://{dead}';

export const tls: readonly Invocation[] = [
  ...[
    { cert: 'good.crt', key: 'good.key' },
    { cert: 'good.crt', key: 'other.key' },
    { cert: 'good.crt', key: 'rsa.key' },
    { cert: 'good.crt', key: 'bad.key' },
    { cert: 'good.crt', key: 'text.pem' },
    { cert: 'good.crt', key: 'good.crt' },
    { cert: 'good.crt', key: 'request.csr' },
    { cert: 'bad.crt', key: 'good.key' },
    { cert: 'text.pem', key: 'good.key' },
    { cert: 'good.key', key: 'good.crt' },
    { cert: 'request.csr', key: 'good.key' },
    { cacert: 'good.crt' },
    { cacert: 'bad.crt' },
    { cacert: 'text.pem' },
    { cacert: 'none.crt', cert: 'good.crt', key: 'bad.key' },
  ].map((options) => withFiles(options, NOBODY)),
  // Files are looked at although this address needs none.
  withFiles({ cert: 'text.pem', key: 'text.pem' }, 'http://{dead}'),
];
