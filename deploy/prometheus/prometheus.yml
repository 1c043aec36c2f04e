# What Prometheus needs to know of a cluster of three on this machine.
global: {scrape_interval: 10s, evaluation_interval: 10s}
rule_files: ["*.rules.yml"]
scrape_configs:
  - job_name: conclave
    static_configs:
      - targets: ["127.0.0.1:7402", "127.0.0.1:7412", "127.0.0.1:7422"]
