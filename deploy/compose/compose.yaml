# Three members on one machine, for development. They have no TLS and no access control, so their ports are published on loopback only.
#
#   ./dev image && docker load -i build/conclave-image.tar
#   docker compose -f deploy/compose/compose.yaml up --wait
#   docker compose -f deploy/compose/compose.yaml exec n1 conclavectl status
#   docker compose -f deploy/compose/compose.yaml exec n1 conclavectl doctor --accept open-access --accept no-backup
name: conclave

x-member: &member
  image: localhost/conclave:0.6.0
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    # A linearizable read, which needs a majority.
    test: [CMD, conclavectl, --endpoints, "127.0.0.1:7400", --timeout, 3s, get, health]
    interval: 5s
    start_period: 60s

x-options: &options
  CONCLAVED_MEMBERS: n1=n1:7401,n2=n2:7401,n3=n3:7401
  CONCLAVED_DATA_DIR: /data/member
  CONCLAVED_LISTEN_CLIENT: 0.0.0.0:7400
  CONCLAVED_LISTEN_PEER: 0.0.0.0:7401
  CONCLAVED_LISTEN_HTTP: 0.0.0.0:2379
  CONCLAVECTL_ENDPOINTS: n1:7400,n2:7400,n3:7400

services:
  n1:
    <<: *member
    environment:
      <<: *options
      CONCLAVED_NAME: n1
      CONCLAVED_ADVERTISE_CLIENT: n1:7400
      CONCLAVED_ADVERTISE_HTTP: n1:2379
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7402:2379"]
    volumes: ["n1:/data"]
  n2:
    <<: *member
    environment:
      <<: *options
      CONCLAVED_NAME: n2
      CONCLAVED_ADVERTISE_CLIENT: n2:7400
      CONCLAVED_ADVERTISE_HTTP: n2:2379
    ports: ["127.0.0.1:7410:7400", "127.0.0.1:7412:2379"]
    volumes: ["n2:/data"]
  n3:
    <<: *member
    environment:
      <<: *options
      CONCLAVED_NAME: n3
      CONCLAVED_ADVERTISE_CLIENT: n3:7400
      CONCLAVED_ADVERTISE_HTTP: n3:2379
    ports: ["127.0.0.1:7420:7400", "127.0.0.1:7422:2379"]
    volumes: ["n3:/data"]

volumes: {n1: {}, n2: {}, n3: {}}
