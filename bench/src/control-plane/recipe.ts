/** The settings of the members under a real control plane: the production recipe, as far as the program has it. */
import { newKeyPair } from '@kv/age';
import { argumentOf, recipeSettings } from '@kv/base/recipe';
import type { MemberSetup } from '@kv/harness/kubernetes';

/** etcd gets the same TLS and compaction, and an older build of this store whatever its help lists. */
export async function recipeFlags({ help, tls, backupDir }: MemberSetup): Promise<string[]> {
  const { recipient } = await newKeyPair();
  const known = new Set(help.match(/(?<=--)[\w-]+/g));
  return recipeSettings({
    ...tls,
    caFile: tls.authorityFile,
    backup: { target: backupDir, recipient },
  })
    .filter(({ flag, isInEtcd }) => isInEtcd || known.has(flag))
    .map(argumentOf);
}

/** The part of the recipe that etcd has too. */
export const etcdFlags = (setup: MemberSetup): Promise<string[]> =>
  recipeFlags({ ...setup, help: '' });
