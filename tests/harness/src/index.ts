/** The test harness. It starts real processes and imports no product code. */
export { ageStores, type StoreAge } from './aged-store.js';
export { Authority, type TlsFiles, type IssueOptions, type KeyType } from './certificates.js';
export { ageBackup, type BackupAge } from './aged-backup.js';
export { BucketServer } from './bucket-server.js';
export { TestClient, type Status, type ListedMember, type Alarm } from './client.js';
export { Cluster, type ClusterOptions, type AddOptions } from './cluster.js';
export { run, succeed, shell, isInstalled, type RunOptions, type Output } from './commands.js';
export { ctlArgs, type Credentials } from './credentials.js';
export {
  READY,
  storageEngine,
  DaemonProcess,
  type LogLine,
  type Exit,
  type DaemonOptions,
} from './daemon-process.js';
export { temporaryDirectory, type TemporaryDirectory } from './directory.js';
export { eventually, type Patience } from './eventually.js';
export {
  identityArgs,
  addressArgs,
  initialClusterArgs,
  tlsArgs,
  memberArgs,
  type Peer,
  type MemberAddress,
  type MemberTls,
} from './flags.js';
export { imitating, REFUSED_BY_WINDOWS } from './imitation/environment.js';
export { Member, type MemberOptions } from './member.js';
export { needs, need, type SkipReason, type SkipOptions } from './needs.js';
export { PacketNetwork } from './packet-network.js';
export { needPatroni, Patroni, patroniPath, type PatroniOptions } from './patroni.js';
export { PeerNetwork } from './peer-network.js';
export { freePort, freePortRange, freePorts } from './ports.js';
export { needPrivateHost, setHosts, spawnOnPrivateHost } from './private-host.js';
export {
  ROOT,
  BIN,
  DAEMON,
  KVCTL,
  KVUTL,
  REFERENCE_VERSION,
  etcdFolder,
  etcdPath,
  otherEtcdVersions,
  releaseFolder,
  releasePath,
  TOO_OLD_RELEASE,
  commandOf,
  withCompileCache,
  type EtcdProgram,
} from './programs.js';
export { packedFolder, tarballsIn, type TarballKind } from './tarballs.js';
export { mountLoopDisk, type LoopDisk } from './loop-disk.js';
export { createMemoryCgroup, type MemoryCgroup } from './memory-cgroup.js';
export { mountSmallDisk, type SmallDisk } from './small-disk.js';
export { enableAuthentication, type User } from './users.js';
