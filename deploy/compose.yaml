# Runs a cluster of three members on one machine, for trying the store and for testing applications. It has no TLS and no users.
#
# 1. Load the image: docker load --input kv-0.9.0-linux-x64.image.tar
# 2. Start the members: docker compose up
# 3. Connect to 127.0.0.1:2379, 127.0.0.1:22379 and 127.0.0.1:32379.
name: etcd

x-member: &member
  image: localhost/etcd:3.7.1-0.9.0
  restart: on-failure
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    interval: 10s
    timeout: 10s
    # A member that waits for the others or for its repair counts as starting, not as unhealthy. The period ends with the first success.
    start_period: 24h

x-settings: &settings
  ETCD_AUTOPILOT: 'true'
  ETCD_DATA_DIR: /var/lib/etcd
  ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380

services:
  m1:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m1
      ETCD_ADVERTISE_CLIENT_URLS: http://m1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
    ports: ['127.0.0.1:2379:2379']
    volumes: ['m1:/var/lib/etcd']
  m2:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m2
      ETCD_ADVERTISE_CLIENT_URLS: http://m2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
    ports: ['127.0.0.1:22379:2379']
    volumes: ['m2:/var/lib/etcd']
  m3:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: m3
      ETCD_ADVERTISE_CLIENT_URLS: http://m3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
    ports: ['127.0.0.1:32379:2379']
    volumes: ['m3:/var/lib/etcd']

volumes:
  m1:
  m2:
  m3:
