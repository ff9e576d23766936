# A cluster of three on one machine. Each process answers clients, holds shards and runs the models;
# any one may lose its volume. Build the image first (Dockerfile), then:
#
#   SHOALD_API_KEY=secret docker compose -f packaging/container/compose.yaml up
#
# The processes talk by TLS, and let in only who has their certificate: the first start makes it. The
# HTTP port is published on this machine alone.
x-shoald: &shoald
  image: shoal
  restart: unless-stopped
  stop_grace_period: 30s
  depends_on:
    certificate:
      condition: service_completed_successfully

x-environment: &environment
  SHOALD_HTTP: http://0.0.0.0:6333
  SHOALD_JOIN: tcp://a:6334,tcp://b:6334,tcp://c:6334
  SHOALD_TLS_CERT: /tls/tls.crt
  SHOALD_TLS_KEY: /tls/tls.key
  SHOALD_TLS_CA: /tls/tls.crt
  SHOALD_API_KEY: # as it is where `docker compose` runs
  SHOALC_KEY: ${SHOALD_API_KEY:-} # for `docker compose exec a shoal status`
  SHOALC_URL: shoal://localhost:6334?ca=/tls/tls.crt&cert=/tls/tls.crt&key=/tls/tls.key

services:
  certificate:
    image: shoal
    user: root
    entrypoint:
      - sh
      - -euc
      - |
        cd /tls
        [ -f tls.crt ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
            -days 3650 -subj /CN=shoal -addext \
            'subjectAltName=DNS:a,DNS:b,DNS:c,DNS:*.shoal-net,DNS:localhost' \
            -keyout tls.key -out tls.crt
        chown shoal tls.key
    volumes:
      - tls:/tls
  a:
    <<: *shoald
    environment:
      <<: *environment
      SHOALD_NAME: a
      SHOALD_ADVERTISE: tcp://a:6334
    ports:
      - 127.0.0.1:6333:6333
    volumes:
      - data-a:/var/lib/shoal
      - tls:/tls:ro
  b:
    <<: *shoald
    environment:
      <<: *environment
      SHOALD_NAME: b
      SHOALD_ADVERTISE: tcp://b:6334
    volumes:
      - data-b:/var/lib/shoal
      - tls:/tls:ro
  c:
    <<: *shoald
    environment:
      <<: *environment
      SHOALD_NAME: c
      SHOALD_ADVERTISE: tcp://c:6334
    volumes:
      - data-c:/var/lib/shoal
      - tls:/tls:ro
  # Further model workers, of which scale_workers.sh runs as many as the requests need.
  worker:
    <<: *shoald
    entrypoint:
      - sh
      - -euc
      - exec shoald --name "$$HOSTNAME" --advertise "tcp://$$HOSTNAME.shoal-net:6334"
    environment:
      <<: *environment
      SHOALD_ROLES: generator
    healthcheck:
      disable: true
    deploy:
      replicas: 0
    volumes:
      - tls:/tls:ro

# A container is also called HOSTNAME.shoal-net, which the certificate covers.
networks:
  default:
    name: shoal-net

volumes:
  tls:
  data-a:
  data-b:
  data-c:
