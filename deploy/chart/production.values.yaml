# The production recipe, which docs/reference/recipe.md explains. Copy this file, add your own values, and pass it to every
# `helm install` and `helm upgrade` with --values. The chart always sets autopilot.

# This needs cert-manager. To bring your own certificates, turn it off, and set tls.client and tls.peer with tls.peer.allowedCommonName.
tls:
  certManager: { enabled: true }
auth: { enabled: true }
# A cluster that `helm install` founds gets --gateway-cert-auth, and keeps it. For an existing cluster, and with Argo CD or
# `helm template`, which cannot tell a new cluster from an existing one, set this to true.
gatewayCertAuth: ifNew

stepAside: true
compaction: { mode: periodic, retention: 1h }
compression: true
revisionTimes: 10s
idempotencyKeys: 5m

# Only you know the backup's target and its public key, so add them:
#
# backup:
#   enabled: true
#   s3Url: s3://BUCKET/PREFIX
#   recipients: [age1...]
