# A cluster of three hosts on one machine, for trying casbook. It does not survive the loss of that machine.
x-casbook: &casbook
  image: casbook
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  entrypoint: [sh, -ec]

x-host: &host
  <<: *casbook
  depends_on: {key: {condition: service_completed_successfully}}
  shm_size: 4g    # the book grows to half of this, and only what it uses takes memory
  ipc: shareable  # give a paying container `ipc: service:host1`
  tmpfs: [/tmp]
  restart: on-failure
  stop_grace_period: 2m
  command: [serve]  # Before the first start, run each host once with the command "format".
  entrypoint:
    - sh
    - -ec
    - |
      cat /etc/casbook/till.toml - >/tmp/till.toml <<END
      [cluster]
      id = "till"
      node = $$NODE
      nodes = [{id = 1, address = "172.28.74.11:7400"},
               {id = 2, address = "172.28.74.12:7400"},
               {id = 3, address = "172.28.74.13:7400"}]
      key_file = "/var/lib/casbook-key/till.key"
      election_timeout = "500ms"
      END
      exec casbook "$$0" /tmp/till.toml

services:
  key:
    <<: *casbook
    command: ["cd /var/lib/casbook-key; test -f till.key || casbook cluster keygen $$PWD/till.key"]
    volumes: ["key:/var/lib/casbook-key"]
    network_mode: none
  host1:
    <<: *host
    environment: {NODE: "1"}
    volumes: ["journal1:/var/lib/casbook", "key:/var/lib/casbook-key:ro"]
    networks: {group: {ipv4_address: 172.28.74.11}}
    ports: ["127.0.0.1:9461:9464"]
  host2:
    <<: *host
    environment: {NODE: "2"}
    volumes: ["journal2:/var/lib/casbook", "key:/var/lib/casbook-key:ro"]
    networks: {group: {ipv4_address: 172.28.74.12}}
    ports: ["127.0.0.1:9462:9464"]
  host3:
    <<: *host
    environment: {NODE: "3"}
    volumes: ["journal3:/var/lib/casbook", "key:/var/lib/casbook-key:ro"]
    networks: {group: {ipv4_address: 172.28.74.13}}
    ports: ["127.0.0.1:9463:9464"]

networks:
  group: {ipam: {config: [{subnet: 172.28.74.0/24}]}}

volumes: {key: {}, journal1: {}, journal2: {}, journal3: {}}
