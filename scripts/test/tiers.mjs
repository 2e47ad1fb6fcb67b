// Declares which command runs each test file. A file that is not listed here belongs to the quick tier.
//   quick     npm test            needs only git, npm and Node
//   slow      npm run test:slow   campaigns, most process tests, and every file that uses another program
//   release   npm run test:all    too long for one CI run, which takes a quarter of it (rotation.mjs)
// An entry is a glob, relative to the repository root, and the seconds that one matching file takes on two busy cores. The first entry
// that matches a file applies. The seconds serve to start long files first and to balance the quarters, so a rough figure is enough.
import { matchesGlob } from 'node:path';

/** @type {readonly (readonly [glob: string, tier: 'quick' | 'slow' | 'release', seconds: number])[]} */
export const TIERS = [
  ['tests/chart/admission.release.test.ts', 'release', 40],
  ['tests/chart/bitnami/takeover.release.test.ts', 'release', 120],
  ['tests/chart/scenarios.release.test.ts', 'release', 150],
  ['tests/membership/discovery.release.test.ts', 'release', 20],
  ['tests/doctor/extended.release.test.ts', 'release', 140],
  ['tests/backup/encrypted-backup.release.test.ts', 'release', 60],
  ['tests/operator/encryption.release.test.ts', 'release', 60],
  ['tests/upgrade/feature-switches.release.test.ts', 'release', 90],
  ['tests/fixed-faults/*.test.ts', 'release', 30],
  ['tests/following/{sources,refusals}.test.ts', 'release', 60],
  ['tests/following/lost-source.release.test.ts', 'release', 45],
  ['tests/following/bumped.release.test.ts', 'release', 20],
  ['tests/following/backlog.release.test.ts', 'release', 40],
  ['tests/membership/identity.release.test.ts', 'release', 100],
  ['tests/deploy/install.release.test.ts', 'release', 260],
  ['tests/join/releases.release.test.ts', 'release', 50],
  ['tests/integrity/{conflict,mixed}.test.ts', 'release', 30],
  ['tests/membership/joining.release.test.ts', 'release', 140],
  ['tests/{kubeadm,live-copy}.test.ts', 'release', 10],
  ['tests/kubernetes/kubernetes-values.release.test.ts', 'release', 30],
  ['tests/membership/leader-removal.release.test.ts', 'release', 50],
  ['tests/limits/limits.release.test.ts', 'release', 80],
  ['tests/membership/membership.release.test.ts', 'release', 90],
  ['tests/kubernetes/namespace/restore.release.test.ts', 'release', 200],
  ['tests/promotion/drill.release.test.ts', 'release', 90],
  ['tests/promotion/{promotion,tools}.test.ts', 'release', 80],
  ['tests/daemon/outgoing.release.test.ts', 'release', 25],
  ['tests/migration/bumped.release.test.ts', 'release', 25],
  ['tests/migration/migration.release.test.ts', 'release', 160],
  ['tests/migration/recipes.release.test.ts', 'release', 120],
  ['tests/operator/defects.release.test.ts', 'release', 230],
  ['tests/repair/at-scale.release.test.ts', 'release', 450],
  ['tests/repair/{joined,refusals,room}.test.ts', 'release', 80],
  ['tests/upgrade/dictionary.release.test.ts', 'release', 40],
  ['tests/repair/same-flags.release.test.ts', 'release', 70],
  ['tests/repair/upgrade.release.test.ts', 'release', 70],
  ['tests/replication/snapshot.release.test.ts', 'release', 100],
  ['tests/backup/starting-state.release.test.ts', 'release', 75],
  ['tests/tenants/two-apiservers.release.test.ts', 'release', 130],
  ['tests/tenants/commands.release.test.ts', 'release', 20],
  ['tests/upgrade/upgrade.release.test.ts', 'release', 360],
  ['apps/sim/src/engine-stores.release.test.ts', 'release', 40],
  ['bench/src/control-plane/round.release.test.ts', 'release', 90],
  ['bench/src/run.release.test.ts', 'release', 40],
  ['bench/src/pauses/measure.release.test.ts', 'release', 150],
  ['examples/test/packed.release.test.ts', 'release', 150],
  ['packages/client/test/leaks.release.test.ts', 'release', 50],
  ['packages/console/test/editor.release.test.ts', 'release', 25],
  ['packages/console/test/fixed-faults.release.test.ts', 'release', 15],
  ['packages/console/test/follower.release.test.ts', 'release', 15],
  ['packages/console/test/kvctl.release.test.ts', 'release', 75],
  ['packages/embedded/test/{cluster,process}.test.ts', 'release', 60],
  ['packages/embedded/test/*.test.ts', 'release', 15],
  ['packages/testing/test/lifecycle.release.test.ts', 'release', 60],
  ['tidy/src/rehearsal.release.test.ts', 'release', 700],
  ['tidy/src/site.release.test.ts', 'release', 80],
  ['tests/conformance/{access,gateway}.test.ts', 'release', 75],
  ['tests/clients/clients.release.test.ts', 'release', 110],
  ['tests/daemon/ending.release.test.ts', 'release', 65],
  ['tests/{corruption,space,storage-engines}.test.ts', 'release', 40],
  ['tests/{doctor/problems,integrity/findings}.test.ts', 'release', 35],
  ['packages/client/test/{auth,docs/application,docs/packed}.test.ts', 'release', 45],
  ['packages/simulator/src/repairs.release.test.ts', 'release', 80],
  ['tests/repair/founding.release.test.ts', 'release', 100],
  ['tests/{formats,chaos/chaos}.test.ts', 'release', 65],
  ['tests/{misbehaving/misbehaving,promotion-token}.test.ts', 'release', 35],
  ['apps/sim/src/main.release.test.ts', 'release', 40],
  ['bench/src/kubernetes/round.release.test.ts', 'release', 35],
  ['packages/client/test/faults.release.test.ts', 'release', 150],
  ['packages/client/test/browser/packed.release.test.ts', 'release', 45],
  ['packages/console/test/scale.release.test.ts', 'release', 80],
  ['packages/simulator/src/defects.release.test.ts', 'release', 105],
  ['packages/testing/test/{readme,models/models}.test.ts', 'release', 50],
  ['packages/utl/src/**/{copied-store,interruptions}.test.ts', 'release', 70],

  // These three show that the real daemon starts, serves, and survives a crash.
  ['tests/daemon/serving.test.ts', 'quick', 35],
  ['tests/{crash,failover}.test.ts', 'quick', 12],

  ['tests/guides/guides.slow.test.ts', 'slow', 240],
  ['tests/chart/templates.slow.test.ts', 'slow', 6],
  ['tests/operator/operator.slow.test.ts', 'slow', 70],
  ['tests/conformance/conformance.slow.test.ts', 'slow', 75],
  ['tests/security/auth.slow.test.ts', 'slow', 65],
  ['tests/{cluster,data-at-risk}.test.ts', 'slow', 40],
  ['tests/following/trial.slow.test.ts', 'slow', 35],
  ['tests/join/join.slow.test.ts', 'slow', 35],
  ['tests/lookups/lookups.slow.test.ts', 'slow', 40],
  ['tests/waiting/*.test.ts', 'slow', 25],
  ['tests/repair/repair.slow.test.ts', 'slow', 45],
  ['apps/etcd/{conformance,e2e}/**', 'slow', 15],

  ['apps/etcdctl/conformance/golden.slow.test.ts', 'slow', 110],
  ['apps/etcdctl/e2e/{history,undo,undo-faults}.test.ts', 'slow', 20],
  ['apps/etcdctl/e2e/{commands,inputs,remedies,top,users}.test.ts', 'slow', 20],
  ['apps/sim/src/lifecycle/simulate.slow.test.ts', 'slow', 40],

  ['examples/test/workspace.slow.test.ts', 'slow', 35],
  ['packages/client/test/suite.slow.test.ts', 'slow', 150],
  ['packages/client/test/browser/browser.slow.test.ts', 'slow', 45],
  ['packages/client/test/{failover,server,docs/*}.test.ts', 'slow', 45],
  ['packages/client/test/{advice,options,proxies,shared-watches,tls}.test.ts', 'slow', 10],
  ['packages/client/test/{cache/cache-server,packaging/packaging}.test.ts', 'slow', 5],
  ['packages/client/test/recipes/{election,lock,recipes,shutdown}.test.ts', 'slow', 12],
  ['packages/client/test/recipes/{go-recipes,released}.test.ts', 'slow', 8],

  ['packages/console/test/proxies.slow.test.ts', 'slow', 15],
  ['packages/console/test/*.test.ts', 'slow', 35],

  ['tests/following/access.slow.test.ts', 'slow', 35],
  ['packages/member/test/exhaustive/explore.slow.test.ts', 'slow', 30],
  ['packages/simulator/src/simulation.slow.test.ts', 'slow', 250],
  ['packages/simulator/src/following/simulation.slow.test.ts', 'slow', 30],
  ['packages/simulator/src/retries/simulation.slow.test.ts', 'slow', 15],
  ['packages/simulator/src/quotas/simulation.slow.test.ts', 'slow', 10],
  ['apps/sim/src/outcomes.slow.test.ts', 'slow', 10],
  ['packages/utl/src/**/{small-disk,system-calls}.test.ts', 'slow', 10],

  // These files are short, but they use etcd or another program.
  ['packages/{auth,mvcc}/conformance/**', 'slow', 8],
  ['packages/backup/src/target/s3.slow.test.ts', 'slow', 5],
  ['packages/bolt/src/bolt.model.slow.test.ts', 'slow', 3],
  ['packages/ctl/test/golden.slow.test.ts', 'slow', 1],
  ['packages/mvcc/src/backend/sqlite/kernel-lock.slow.test.ts', 'slow', 1],
  ['packages/raft/test/oracle.slow.test.ts', 'slow', 3],
  ['packages/rpc/src/server/h2spec.slow.test.ts', 'slow', 1],
  ['packages/server/src/config/{former-settings,reference}.test.ts', 'slow', 25],
  ['packages/snapshot/src/snapshot.slow.test.ts', 'slow', 4],
  ['packages/wal/test/etcd.slow.test.ts', 'slow', 20],
  ['tidy/src/workflows.slow.test.ts', 'slow', 1],
  ['tidy/src/release-steps.slow.test.ts', 'slow', 8],

  ['packages/mvcc/src/**/{power-loss,store.model,backend.contract}.test.ts', 'quick', 35],
  ['packages/mvcc/src/**/{kill,replace,sqlite-backend}.test.ts', 'quick', 20],
  ['bench/src/kubernetes/{real-objects,workload}.test.ts', 'quick', 5],
  ['packages/raft/test/simulation.test.ts', 'quick', 25],
  ['packages/utl/src/**/{places,takeover}.test.ts', 'quick', 25],
  ['tidy/src/{architecture,style}.test.ts', 'quick', 18],
];

const UNLISTED_SECONDS = 2;

/**
 * Returns the tier of a test file and the seconds that it takes.
 * @param {string} path relative to the repository root
 */
export function tierOf(path) {
  const entry = TIERS.find(([glob]) => matchesGlob(path, glob));
  return { tier: entry?.[1] ?? 'quick', seconds: entry?.[2] ?? UNLISTED_SECONDS };
}
