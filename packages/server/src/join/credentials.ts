/** The settings of `--join`, and the reading of the files that they name. */
import { passwordOfFile, readSecretFile } from '@kv/base/secrets';
import { tlsMistake, type TlsOptions } from '@kv/rpc/client';
import { systemText } from '../logging/sink.js';
import { CallError } from './ports.js';

/** The values of the `--join` flags. A text is empty if its flag is not set. */
export interface JoinSettings {
  /** Client URLs of members of the cluster. There is at least one. */
  readonly addresses: readonly string[];
  readonly user: string;
  readonly password: string;
  readonly passwordFile: string;
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export interface Credentials {
  readonly tls: TlsOptions;
  readonly login: { readonly name: string; readonly password: string } | undefined;
}

/** Reads the files. They are needed only while a join is in progress, so an operator may delete them afterwards. `flag` begins the names in hints. */
export async function readCredentials(
  settings: JoinSettings,
  flag: '--join' | '--follow' = '--join',
): Promise<Credentials> {
  const filesHint = `${flag}-password-file, ${flag}-cacert, ${flag}-cert and ${flag}-key must name files that this user can read, the last three in PEM format`;
  const readAs = <T>(path: string, parse: (bytes: Buffer) => T): T => {
    try {
      return parse(readSecretFile(path));
    } catch (error) {
      throw new CallError('misconfigured', systemText('open', path, error), filesHint);
    }
  };
  const read = (path: string): Buffer => readAs(path, (bytes) => bytes);
  const { user, passwordFile, caFile, certFile, keyFile } = settings;
  const tls = {
    ...(caFile !== '' && { ca: read(caFile) }),
    ...(certFile !== '' && { cert: read(certFile), key: read(keyFile) }),
  };
  const mistake = await tlsMistake(tls);
  if (mistake !== undefined) {
    const paths: Readonly<Record<string, string>> = { ca: caFile, cert: certFile, key: keyFile };
    const text = mistake.text
      .replace(/: give the text of the file.*/, '')
      .replaceAll(/`tls\.(\w+)`/g, (_, option: string) => paths[option] ?? option);
    const hint =
      mistake.isMismatch === true
        ? `set ${flag}-key to the private key of ${flag}-cert`
        : filesHint;
    throw new CallError('misconfigured', text, hint);
  }
  if (user === '') return { tls, login: undefined };
  const { password } = passwordFile === '' ? settings : readAs(passwordFile, passwordOfFile);
  return { tls, login: { name: user, password } };
}
