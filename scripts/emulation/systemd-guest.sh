#!/bin/bash
# Runs as root inside the guest of systemd.mjs, with the archive and the certificates in /mnt. Never run it on a real machine: it installs
# and starts the unit there. Each step relies on those before it, because a start takes minutes under emulation.
[ "$(systemd-detect-virt)" = qemu ] && [ "$0" = /mnt/check.sh ] || { echo 'Use npm run check:systemd.'; exit 2; }
export PATH=/opt/kv/bin:$PATH ETCDCTL_COMMAND_TIMEOUT=10m ETCDCTL_DIAL_TIMEOUT=10m
cd /mnt || exit
# Debian's installer writes this file, but debootstrap does not.
echo '127.0.0.1 localhost' >/etc/hosts
CGROUP=/sys/fs/cgroup/system.slice/etcd.service

property() { systemctl show etcd --value -p "$1"; }
status_of() { sed -n "s/^$1:\s*//p" "/proc/$(property MainPID)/status" | cut -f1; }
log_has() { journalctl --sync && journalctl -u etcd -o cat | grep -F "$1" >/dev/null; }
equal() { [ "$1" = "$2" ] || { echo "check: expected '$2', but found '$1'"; return 1; }; }
await() { for _ in $(seq 200); do "$@" && return; sleep 3; done; return 1; }

# Prints the body of the response to a request without TLS. Arguments: the port, the method, the path, and the body.
http() {
  exec 3<>"/dev/tcp/127.0.0.1/$1"
  printf '%s %s HTTP/1.0\r\nHost: 127.0.0.1\r\nContent-Length: %s\r\n\r\n%s' "$2" "$3" "${#4}" "$4" >&3
  sed '1,/^\r$/d' <&3
}

# Prints the block of commands that contains "systemctl enable" from a guide in the archive.
commands_of() {
  perl -0777 -ne 'print grep /systemctl enable/, /^```sh\n(.*?)^```$/msg' "/mnt/$1"
}

installs_as_the_manual_says() {
  commands=$(commands_of install.md)
  [ -n "$commands" ]
  bash -c "$commands"
  equal "$(property SubState)" running
  log_has 'successfully notified init daemon'
  http 2379 PUT /kv/greeting hello
}

runs_without_privileges() {
  [ "$(status_of Uid)" != 0 ]
  equal "$(status_of CapBnd)" 0000000000000000
  equal "$(status_of NoNewPrivs)" 1
  equal "$(status_of Seccomp)" 2
  equal "$(stat -L -c %a /var/lib/etcd)" 700
  grep -E '^Max open files +65536 ' "/proc/$(property MainPID)/limits"
  grep -E '^\S+ \S+ \S+ / / ro,' "/proc/$(property MainPID)/mountinfo"
}

is_restarted() { [ "$(property NRestarts) $(property SubState)" = '1 running' ]; }

restarts_after_a_crash() {
  kill -KILL "$(property MainPID)"
  await is_restarted
  equal "$(http 2379 GET /kv/greeting)" hello
}

# The metric shows the limit of the heap instead if that is nearer, and Node derives that one from the same limit.
sees_the_limit() {
  bytes=$(printf %.0f $(http "$1" GET /metrics | sed -n 's/^kv_server_memory_limit_bytes //p'))
  [ "$bytes" -gt 0 ] && [ "$bytes" -le $(($2 << 20)) ] && echo "check: with MemoryMax=$2M, the member reports $((bytes >> 20)) MiB"
}

keeps_serving_within_new_limits() {
  systemctl set-property etcd MemoryMax=400M CPUQuota=50%
  equal "$(cat $CGROUP/memory.max $CGROUP/cpu.max | xargs)" '419430400 50000 100000'
  await sees_the_limit 2379 400
  value=$(printf '%0100000d' 0)
  for n in $(seq 20); do http 2379 PUT "/kv/load/$n" "$value" >/dev/null; done
  equal "$(http 2379 GET /kv/load/20 | wc -c)" 100000
  grep -E '^nr_throttled [1-9]' $CGROUP/cpu.stat
  grep -x 'oom_kill 0' $CGROUP/memory.events
  systemctl set-property etcd CPUQuota=
}

stops_cleanly() {
  systemctl stop etcd
  equal "$(property Result) $(property ActiveState)" 'success inactive'
}

# The production guide's commands, on the same data: a user of its own, private TLS files, and a backup outside the data directory.
runs_as_in_production() {
  mkdir -p /root/m1 /etc/systemd/system/etcd.service.d
  cp ca.crt member.crt member.key /root/m1
  commands=$(commands_of production.md)
  [ -n "$commands" ]
  cd /root/m1
  cat >etcd.env <<EOF
ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:2379
ETCD_ADVERTISE_CLIENT_URLS=https://127.0.0.1:2379
ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:2381
ETCD_CERT_FILE=/etc/etcd/member.crt
ETCD_KEY_FILE=/etc/etcd/member.key
ETCD_BACKUP_DIR=/srv/backup
EOF
  useradd --system --user-group --no-create-home etcd
  install -d -o etcd /srv/backup
  printf '[Service]\nReadWritePaths=/srv/backup\n' >/etc/systemd/system/etcd.service.d/override.conf
  systemctl set-property etcd MemoryMax=256M CPUQuota=80%
  bash -c "$commands"
  await systemctl --quiet is-active etcd
  equal "$(status_of Uid)" "$(id -u etcd)"
  equal "$(kvctl --endpoints=https://127.0.0.1:2379 --cacert=ca.crt get greeting --print-value-only)" hello
  await sees_the_limit 2381 256
  await log_has 'verified a restore of the backup'
  equal "$(property NRestarts)" 0
  grep -x 'oom_kill 0' $CGROUP/memory.events
}

logged_no_error() { ! journalctl -u etcd -o cat | grep -E '"level":"(error|fatal|panic)"'; }

echo "check: $(systemctl --version | head -n 1), Linux $(uname -r)"
result=passed
for name in installs_as_the_manual_says runs_without_privileges keeps_serving_within_new_limits restarts_after_a_crash stops_cleanly \
  runs_as_in_production stops_cleanly logged_no_error; do
  SECONDS=0
  # The subshell must not be part of a condition, where bash would ignore -e.
  (
    set -eE
    trap 'echo "check: this failed: $BASH_COMMAND"' ERR
    $name
  )
  if [ $? = 0 ]; then word='ok  '; else word=FAIL result=failed; fi
  echo "check: $word ${name//_/ } ($SECONDS s)"
  # Without an installed unit, the other steps would only wait.
  [ "$word $name" = 'FAIL installs_as_the_manual_says' ] && break
done
journalctl -u etcd -o cat --no-pager
echo "check: $result"
